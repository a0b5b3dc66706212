package migrate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"trivet/format/mailfile"
	"trivet/storage"
)

// catalog sorts the messages in the files of an [Mbox] into mailboxes. It keeps where they are,
// not their text.
type catalog struct {
	Mbox
	ctx     context.Context
	boxes   []Mailbox
	places  map[string]int // in boxes, by name
	copies  map[copyKey]int
	weight  int // of what is kept, in messages
	omitted Omitted
	spans   *spanReader
}

// copyKey is a text in a mailbox.
type copyKey struct {
	box    int
	digest [16]byte
}

// indexFiles are what programs keep beside their mail; nobody misses them.
var indexFiles = []string{".*", "*.msf", "*.dat", "*.plist", "*.toc", "table_of_contents",
	"dovecot*", "courier*", "maildir*", "subscriptions", ":list"}

func (c *catalog) folder(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if isMaildir(dir) {
		if err := c.maildir(dir); err != nil {
			return err
		}
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
			return maildirParts[e.Name()]
		})
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int {
		return cmp.Compare(mhNumber(a.Name()), mhNumber(b.Name()))
	})
	err = c.files(dir, entries)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		copies := filepath.Ext(path) == ".mozmsgs" // for the desktop's search
		if err == nil && e.IsDir() && !copies && !holdsDetached(path) {
			err = cmp.Or(c.folder(path), c.ctx.Err())
		}
	}
	return err
}

// files reads those of one folder; its sequences are let go before the next are read.
func (c *catalog) files(dir string, entries []fs.DirEntry) (err error) {
	sequences := readSequences(dir)
	for _, e := range entries {
		if err == nil && e.Type().IsRegular() {
			err = cmp.Or(c.file(filepath.Join(dir, e.Name()), sequences), c.ctx.Err())
		}
	}
	return err
}

func (c *catalog) maildir(dir string) error {
	messages, err := listMaildir(dir, c.Largest)
	box := c.place(c.below(maildir{c.Root}.nameOf(dir)))
	for _, m := range messages {
		err = cmp.Or(err, c.add(box, m))
	}
	return err
}

// file goes by what is in a file. Its name counts where one message has a "From " line, too.
func (c *catalog) file(path string, mh sequences) error {
	head, err := readFile(path, mailfile.HeadSize)
	name := filepath.Base(path)
	single := strings.EqualFold(filepath.Ext(name), ".eml") || mh != nil && mhNumber(name) > 0
	isIndex := func(pattern string) bool { ok, _ := filepath.Match(pattern, name); return ok }
	switch {
	case err != nil:
		return err
	case mh != nil && (name[0] == ',' || name[0] == '#') && mhNumber(name[1:]) > 0:
		c.omitted.Deleted++
	case mailfile.IsMbox(head) && !single:
		return c.mbox(path)
	case mailfile.IsMbox(head), mailfile.IsSingle(head):
		return c.single(path, mh)
	case len(head) > 0 && !slices.ContainsFunc(indexFiles, isIndex):
		if c.omitted.Files++; len(c.omitted.Names) < maxOmitted {
			c.omitted.Names = append(c.omitted.Names, name)
		}
	}
	return nil
}

func (c *catalog) mbox(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	name, spans := c.nameOf(path), c.spans
	return mailfile.Split(f, c.Largest, func(m mailfile.Message) error {
		span := m.Span
		if m.Octets == nil {
			key := fmt.Sprintf("octet %d", span.Offset)
			return c.add(c.place(name), Message{Key: key, Size: span.Length})
		}
		m.Octets = withoutStatus(m.Octets)
		return c.sort(name, m, func() (io.ReadCloser, error) { return spans.open(path, span) })
	})
}

func (c *catalog) single(path string, mh sequences) error {
	name, largest := c.nameOf(filepath.Dir(path)), c.Largest
	if path == c.Root {
		name = c.below(storage.Inbox)
	}
	open := func() (io.ReadCloser, error) {
		m, _, err := readSingle(path, largest)
		return io.NopCloser(bytes.NewReader(m.Octets)), err
	}
	m, missing, err := readSingle(path, largest)
	if err != nil { // it is told when the message is opened
		return c.add(c.place(name), Message{Key: filepath.Base(path), Open: open})
	}
	c.omitted.Attachments += missing
	m.Flags = append(m.Flags, mh.flags(mhNumber(filepath.Base(path)))...)
	return c.sort(name, m, open)
}

func readSingle(path string, largest int64) (m mailfile.Message, missing int, err error) {
	file, err := readFile(path, largest+1)
	if err = cmp.Or(err, checkSize(int64(len(file)), largest)); err != nil {
		return m, 0, err
	}
	if m, err = mailfile.ReadSingle(file); err == nil {
		m.Octets, missing, err = joinDetached(path, m.Octets, largest)
	}
	return m, missing, err
}

// sort puts a message where its labels say, or else into the mailbox of its file. Its key is the
// digest of its text, and a number for the second of the same: files have nothing better.
func (c *catalog) sort(name string, m mailfile.Message, open func() (io.ReadCloser, error)) error {
	if m.Expunged {
		c.place(name)
		c.omitted.Deleted++
		return nil
	}
	if m.Unrecognized {
		c.omitted.Labels++
	}
	if len(m.Folders) == 0 {
		m.Folders = []string{name}
	}
	if m.Date.IsZero() {
		m.Date = time.Now().UTC()
	}
	sum := sha256.Sum256(m.Octets)
	in := Message{Size: int64(len(m.Octets)), Date: m.Date, State: stateOf(m.Flags), Open: open}
	for _, folder := range m.Folders {
		key := copyKey{c.place(folder), [16]byte(sum[:])}
		c.copies[key]++
		in.Key = fmt.Sprintf("%x-%d", key.digest, c.copies[key])
		if err := c.add(key.box, in); err != nil {
			return err
		}
	}
	return nil
}

// place finds a mailbox in boxes, or adds it.
func (c *catalog) place(name string) int {
	if _, known := c.places[name]; !known {
		box := Mailbox{Name: name, Validity: "mbox"}
		if name != c.Into {
			box.Use = useByName(name)
		}
		c.places[name], c.boxes = len(c.boxes), append(c.boxes, box)
	}
	return c.places[name]
}

func (c *catalog) add(box int, m Message) error {
	const mailboxWeight = 50 // its name may be long
	c.weight += 1 + len(m.Keywords)/2
	if c.Most > 0 && c.weight+mailboxWeight*len(c.boxes) > c.Most {
		return ErrTooMuch
	}
	c.boxes[box].Messages = append(c.boxes[box].Messages, m)
	return c.ctx.Err()
}
