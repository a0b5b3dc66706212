package migrate

import (
	"crypto/sha256"
	"slices"
)

// mark records in the journal that appending starts at UID first, or with 0 that it has finished.
func (c *copying) mark(first uint32) error {
	return c.journal.add(c.folder.entry(journalEntry{UID: first}))
}

// sweep finishes a mailbox. If an earlier run was interrupted while appending from UID cut, its
// last command may have committed after this run listed the mailbox, creating duplicates. sweep
// expunges the messages that are not in the journal but are identical to one that is.
func (c *copying) sweep(cut uint32) error {
	if c.folder.appending == 0 {
		return nil
	}
	if cut != 0 {
		twice, err := c.twice(cut)
		if err != nil {
			return err
		}
		if err := c.session.expunge(twice); err != nil {
			return err
		}
	}
	return c.mark(0)
}

// twice returns the UIDs, from first on, of unjournaled duplicates of journaled messages.
func (c *copying) twice(first uint32) (uids []uint32, err error) {
	present, err := c.session.open("SELECT", c.box.target)
	if err != nil {
		return nil, err
	}
	ours := map[uint32]bool{}
	for _, e := range c.entriesHere() {
		ours[e.UID] = true
	}
	for _, same := range present.bySize(func(uid uint32) bool { return uid >= first }) {
		here, strangers := map[[sha256.Size]byte]bool{}, map[uint32][sha256.Size]byte{}
		for _, uid := range same {
			if !ours[uid] {
				strangers[uid] = [sha256.Size]byte{}
			}
		}
		if len(strangers) == 0 || len(strangers) == len(same) {
			continue
		}
		for _, uid := range same {
			payload, err := c.session.body(uid)
			if err != nil {
				return nil, err
			}
			sum := sha256.Sum256(payload)
			if ours[uid] {
				here[sum] = true
			} else {
				strangers[uid] = sum
			}
		}
		for uid, sum := range strangers {
			if here[sum] {
				uids = append(uids, uid)
			}
		}
	}
	slices.Sort(uids)
	return uids, nil
}
