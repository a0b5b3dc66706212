package migrate

import (
	"crypto/sha256"
	"slices"
)

// mark notes that messages are being appended from a UID on, or with 0 that all is done.
func (c *copying) mark(first uint32) error {
	return c.journal.add(c.folder.entry(journalEntry{UID: first}))
}

// sweep ends a mailbox. If an earlier run was cut short, behind cut, its last command may have been carried out after this run
// had looked at what is there, and its messages were appended once more: such a one is not in the journal, and
// is octet for octet one that is. It is expunged.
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

// twice finds messages, from a UID on, that are not in the journal but are like one that is.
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
			octets, err := c.session.body(uid)
			if err != nil {
				return nil, err
			}
			if sum := sha256.Sum256(octets); ours[uid] {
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
