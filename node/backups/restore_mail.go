package backups

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"trivet/imap/migrate"
	"trivet/internal/base/unicode15"
	"trivet/storage"
)

// stateMail is an import source that reads an account's mail from a backed-up state.
type stateMail struct {
	store   *storage.Store
	name    string
	folders []*folder
	limits  map[string][]migrate.Access // by the name under which a folder is imported
}

var _ interface {
	migrate.Source
	migrate.Limited
} = (*stateMail)(nil)

// folder is a mailbox of the backup.
type folder struct {
	storage.Mailbox
	today   string         // its current name; Name if it was deleted
	target  string         // the name under which it is imported
	items   []storage.Item // the messages to import
	present map[string]int // how many others the account has, by their current folder
}

// readMail lists an account's mail in the backup. live holds the folders of the receiving account.
func readMail(ctx context.Context, e *excerpt, a storage.Account, live []liveFolder) (*stateMail, error) {
	s := &stateMail{store: e.store, name: e.backup.ID + " " + a.Address, limits: map[string][]migrate.Access{}}
	if e.replays() { // another state must not resume this import
		s.name += " " + strconv.FormatUint(e.point.Index, 10)
	}
	boxes, err := e.store.Mailboxes(ctx, a.ID)
	for _, b := range boxes {
		f := &folder{Mailbox: b, today: b.Name, target: b.Name, present: map[string]int{}}
		if now, ok := find(live, func(l liveFolder) bool { return l.is(b) }); ok {
			f.today = now.Name
		}
		f.items, err = e.store.Items(ctx, b.ID, []storage.Range{{First: 1, Last: math.MaxUint32}}, 0, 0)
		if err != nil {
			return nil, err
		}
		s.folders = append(s.folders, f)
	}
	return s, err
}

// keepFolder drops all but the folder that has or had a name, and its subfolders.
func (s *stateMail) keepFolder(name string) error {
	name = unicode15.Normalize(norm.NFC, strings.TrimSuffix(name, storage.Delimiter))
	if strings.EqualFold(name, storage.Inbox) {
		name = storage.Inbox
	}

	kept := s.subtree(name)
	if junk, ok := s.junkCalled(name); ok && len(kept) == 0 {
		kept = s.subtree(junk.Name)
	}
	if len(kept) == 0 {
		return notInBackup(fmt.Sprintf("folder %q", name))
	}

	s.folders = kept
	return nil
}

// junkCalled returns Junk if name is Spam, as many mail programs show it, and no folder has such a name.
func (s *stateMail) junkCalled(name string) (*folder, bool) {
	hasName := func(f *folder) bool { return strings.EqualFold(f.Name, name) || strings.EqualFold(f.today, name) }
	if !strings.EqualFold(name, "Spam") || slices.ContainsFunc(s.folders, hasName) {
		return nil, false
	}
	return find(s.folders, func(f *folder) bool { return f.SpecialUse == storage.UseJunk })
}

// subtree returns the folder that has or had a name, and its subfolders.
func (s *stateMail) subtree(name string) []*folder {
	roots := []string{name}
	for _, f := range s.folders {
		if f.today == name {
			roots = append(roots, f.Name)
		}
	}

	return slices.DeleteFunc(slices.Clone(s.folders), func(f *folder) bool {
		return !slices.ContainsFunc(roots, func(root string) bool {
			return strings.HasPrefix(f.Name+storage.Delimiter, root+storage.Delimiter)
		})
	})
}

func (s *stateMail) size() (bytes int64) {
	for _, f := range s.folders {
		for _, i := range f.items {
			bytes += i.Size
		}
	}
	return bytes
}

// Mailboxes implements [migrate.Source]. A deleted folder and a renamed one may share a target.
func (s *stateMail) Mailboxes(context.Context) (out []migrate.Mailbox, _ error) {
	listed := map[string]bool{}
	for _, f := range s.folders {
		if !listed[f.target] {
			listed[f.target] = true
			out = append(out, migrate.Mailbox{Name: f.target, Validity: strconv.FormatUint(uint64(f.UIDValidity), 10)})
		}
	}
	return out, nil
}

// Load implements [migrate.Source].
func (s *stateMail) Load(ctx context.Context, box *migrate.Mailbox) error {
	for _, f := range s.folders {
		if f.target != box.Name {
			continue
		}
		prefix := "" // keeps the UIDs of folders with one target apart
		if f.Name != f.target {
			prefix = f.Name + storage.Delimiter
		}
		for _, i := range f.items {
			box.Messages = append(box.Messages, migrate.Message{
				Key:   prefix + strconv.FormatUint(uint64(i.UID), 10),
				Size:  i.Size,
				Date:  i.InternalDate,
				State: migrate.State{Flags: i.Flags, Keywords: strings.Fields(i.Keywords)},
				Open:  func() (io.ReadCloser, error) { return s.open(ctx, i.MessageID) },
			})
		}
	}
	return nil
}

func (s *stateMail) open(ctx context.Context, id int64) (io.ReadCloser, error) {
	body, err := s.store.OpenBody(ctx, id)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(body, 0, body.Size()), body}, nil
}

func (s *stateMail) Prefetch(context.Context, *migrate.Mailbox, []migrate.Message) error { return nil }
func (s *stateMail) Close() error                                                        { return nil }
func (s *stateMail) String() string                                                      { return s.name }
