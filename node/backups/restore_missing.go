package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"trivet/imap/migrate"
	"trivet/storage"
)

type (
	folderRequest struct{ Account int64 }
	hashRequest   struct {
		Mailbox int64
		After   uint32
	}
	// hashReader reads a page of a mailbox's hashes by UID, or none at its end.
	hashReader func(ctx context.Context, mailbox int64, after uint32) (map[uint32][]byte, error)
)

func (s *Scheduler) listHashes(ctx context.Context, in hashRequest) (map[uint32][]byte, error) {
	return s.Store.MailIndex.Hashes(ctx, in.Mailbox, in.After)
}

// liveHashes is the hashReader of the running node.
func (p *Part) liveHashes(ctx context.Context, mailbox int64, after uint32) (page map[uint32][]byte, _ error) {
	err := p.ask(ctx, "backup.hashes", hashRequest{mailbox, after}, &page)
	return page, err
}

// all returns the hashes of a mailbox by UID.
func (read hashReader) all(ctx context.Context, mailbox int64) (map[uint32]string, error) {
	hashes := map[uint32]string{}
	for after := uint32(0); ; {
		page, err := read(ctx, mailbox, after)
		if err != nil || len(page) == 0 {
			return hashes, err
		}
		for uid, hash := range page {
			hashes[uid], after = string(hash), max(after, uid)
		}
	}
}

// copies lists the current folder of each copy of a message, by the hash of its content.
type copies map[string][]string

// keepMissing drops the messages that the account still has, and directs the others to the current
// names of their folders. Each of the account's copies stands for one in the backup, preferably in
// the same folder. So a moved message is not missing, but one of two copies can be.
func (s *stateMail) keepMissing(ctx context.Context, live []liveFolder, read hashReader) error {
	unmatched := copies{}
	for _, box := range live {
		hashes, err := read.all(ctx, box.ID)
		if err != nil {
			return err
		}
		for _, hash := range hashes {
			unmatched[hash] = append(unmatched[hash], box.Name)
		}
	}
	for _, anyFolder := range []bool{false, true} {
		for _, f := range s.folders {
			hashes, err := hashReader(s.store.MailIndex.Hashes).all(ctx, f.ID)
			if err != nil {
				return err
			}
			f.items = slices.DeleteFunc(f.items, func(i storage.Item) bool {
				return unmatched.take(hashes[i.UID], f, anyFolder)
			})
		}
	}
	for _, f := range s.folders {
		f.target = f.today
		for i := range f.items {
			f.items[i].Flags &^= storage.FlagDeleted // or the next EXPUNGE would undo the restore
		}
	}
	return nil
}

// take assigns a copy to a message of f, and reports whether there was one.
func (c copies) take(hash string, f *folder, anyFolder bool) bool {
	i := slices.IndexFunc(c[hash], func(name string) bool { return anyFolder || name == f.today })
	if i >= 0 {
		f.present[c[hash][i]]++
		c[hash] = slices.Delete(c[hash], i, i+1)
	}
	return i >= 0
}

// countPresent adds the messages that were not missing to a report, and notes where moved ones are.
func (s *stateMail) countPresent(r *migrate.Imported) {
	for _, f := range s.folders {
		row := slices.IndexFunc(r.Mailboxes, func(c migrate.Count) bool { return c.Source == f.target })
		for _, name := range slices.Sorted(maps.Keys(f.present)) {
			n := f.present[name]
			r.Found, r.Already = r.Found+n, r.Already+n
			if row >= 0 {
				r.Mailboxes[row].Already += n
			}
			if name != f.today {
				r.Notes = append(r.Notes, fmt.Sprintf("%d messages of %q are now in %q, and stay there", n, f.today, name))
			}
		}
	}
}
