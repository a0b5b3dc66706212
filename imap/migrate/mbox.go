package migrate

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"trivet/format/mailfile"
	"trivet/internal/base/crypt"
	"trivet/storage"
)

// Mbox is a file of mail, or a folder of such files: mbox, .eml, .emlx, MH, Maildir.
type Mbox struct {
	Root string
	// Into is the mailbox for mail directly in Root and the parent of other mailboxes, except those
	// named by labels. If it is empty, mailboxes are named after files and directories.
	Into string
	// Largest is the maximum message size in bytes. Larger messages are not read.
	Largest int64
	Most    int // most messages, fewer with many keywords or mailboxes; 0: no limit
}

// ErrNoMail is the error of a file or folder in which no mail was found.
var ErrNoMail = errors.New("there is no mbox file, and no message (.eml, .emlx, MH, Maildir)")

func (s Mbox) String() string { return "mbox " + s.Root }
func (s Mbox) Close() error   { return nil }

func (s Mbox) Prefetch(context.Context, *Mailbox, []Message) error { return nil }

// Mailboxes reads all files, because any message may name a mailbox, and so loads them too.
func (s Mbox) Mailboxes(ctx context.Context) ([]Mailbox, error) {
	c := &catalog{Mbox: s, ctx: ctx, places: map[string]int{}, copies: map[copyKey]int{},
		origins: map[string]int{}, deleted: map[int]int{}, spans: &spanReader{}}
	info, err := os.Stat(s.Root)
	switch {
	case err != nil:
	case info.IsDir():
		err = c.folder(s.Root)
	default:
		err = c.file(s.Root, nil)
	}
	switch {
	case err != nil:
		return nil, err
	case len(c.boxes) == 0:
		return nil, fmt.Errorf("%s: %w", s.Root, ErrNoMail)
	}
	for at, n := range c.deleted {
		c.omitted.Deleted += n
		c.boxes[at].notes = append(c.boxes[at].notes,
			fmt.Sprintf("%d deleted messages were left out", n))
	}
	c.boxes[0].omitted = c.omitted
	return c.boxes, nil
}

// Load has nothing to do for a mailbox that Mailboxes returned.
func (s Mbox) Load(ctx context.Context, box *Mailbox) error {
	if box.Validity != "" {
		return nil
	}
	all, err := s.Mailboxes(ctx)
	if at := slices.IndexFunc(all, func(b Mailbox) bool { return b.Name == box.Name }); at >= 0 {
		*box = all[at]
	}
	return err
}

// nameOf turns an mbox file, or a folder of messages, into a mailbox name. Thunderbird's
// "Work.sbd/2026" is Work/2026; Apple's "Work.mbox/mbox" and "Work.mbox/…/Messages" are Work.
func (s Mbox) nameOf(path string) string {
	path = appleMailbox(path)
	rel, err := filepath.Rel(s.Root, path)
	if err != nil || rel == "." || !filepath.IsLocal(rel) {
		if s.Into != "" {
			return s.Into
		}
		rel = filepath.Base(path)
	}
	levels := strings.Split(filepath.ToSlash(rel), "/")
	for i, l := range levels {
		levels[i] = unescapeDirectory(strings.TrimSuffix(strings.TrimSuffix(l, ".sbd"), ".mbox"))
	}
	return s.below(strings.Join(levels, storage.Delimiter))
}

// appleMailbox returns the folder of the Apple Mail mailbox that path is a part of, or else path.
func appleMailbox(path string) string {
	if name := filepath.Base(path); name == "mbox" || name == "Messages" {
		if at := strings.LastIndex(path, ".mbox"+string(filepath.Separator)); at >= 0 {
			return path[:at+len(".mbox")]
		}
	}
	return path
}

// below puts a mailbox below Into.
func (s Mbox) below(name string) string {
	switch inbox := strings.EqualFold(name, storage.Inbox); {
	case inbox && s.Into == "":
		return storage.Inbox
	case inbox:
		return s.Into
	case s.Into == "":
		return name
	}
	return s.Into + storage.Delimiter + name
}

// readFile returns up to limit bytes of a file.
func readFile(path string, limit int64) ([]byte, error) {
	f, err := crypt.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

// MboxMessage is a message in an mbox.
type MboxMessage struct {
	Date   time.Time
	Octets []byte
}

// SplitMbox is like [mailfile.Split] but skips deleted messages and passes only the date and
// content.
func SplitMbox(r *bufio.Reader, largest int64, f func(MboxMessage) error) error {
	return mailfile.Split(r, largest, func(m mailfile.Message) error {
		if m.Expunged {
			return nil
		}
		return f(MboxMessage{m.Date, m.Octets})
	})
}

// statusFields are the header fields in which an mbox keeps flags.
var statusFields = []string{"Status", "X-Status", "X-Keywords"}

// withoutFields returns a message without the header fields of some names.
func withoutFields(payload []byte, names []string) []byte {
	out := make([]byte, 0, len(payload))
	named := false
	for line := range bytes.Lines(payload) {
		if len(line) <= len("\r\n") {
			break
		}
		payload, named = payload[len(line):], inField(line, names, named)
		if !named {
			out = append(out, line...)
		}
	}
	return append(out, payload...)
}

// inField reports whether a header line is part of a field with one of the names; before is the
// result for the previous line.
func inField(line []byte, names []string, before bool) bool {
	if line[0] == ' ' || line[0] == '\t' {
		return before
	}
	name, _, ok := bytes.Cut(line, []byte(":"))
	return ok && slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, string(name)) })
}
