package migrate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"trivet/format/mailfile"
	"trivet/internal/base/crypt"
	"trivet/storage"
)

// catalog sorts the messages in the files of an [Mbox] into mailboxes. It keeps where they are,
// not their text.
type catalog struct {
	Mbox
	ctx     context.Context
	boxes   []Mailbox
	places  map[string]int // index in boxes of the first mailbox with each name
	origins map[string]int // index in boxes, by file or directory path
	deleted map[int]int    // number of messages marked as deleted, by index in boxes
	copies  map[copyKey]int
	weight  int // memory used by the catalog, counted in messages
	omitted Omitted
	spans   *spanReader
}

// copyKey identifies a message's content within a mailbox.
type copyKey struct {
	box    int
	digest [16]byte
}

// indexFiles matches the metadata files of mail programs, which are silently ignored.
var indexFiles = []string{".*", "*.msf", "*.dat", "*.plist", "*.toc", "table_of_contents",
	"dovecot*", "courier*", "maildir*", "subscriptions", ":list"}

func isIndexFile(name string) bool {
	return slices.ContainsFunc(indexFiles, func(pattern string) bool {
		ok, _ := filepath.Match(pattern, name)
		return ok
	})
}

var mailExtension = regexp.MustCompile(
	`(?i)\.(eml|emlx|mbox|mbx|msg|pst|ost|olm)(\.(gz|bz2|xz|zst))?$`)

func hasMailExtension(name string) bool { return mailExtension.MatchString(name) }

// isMailbox reports whether the name of a file, or Thunderbird's index beside it, marks it as mbox.
func isMailbox(path string) bool {
	_, err := os.Lstat(path + ".msf")
	return err == nil || filepath.Ext(path) == ".mbox"
}

var errFormat = errors.New("the file is damaged, compressed, or in another format than mbox, .eml or .emlx")

// formatAdvice says, by extension, what to do with a file that cannot be imported as it is.
var formatAdvice = map[string]string{
	".pst": convertOutlook, ".ost": convertOutlook,
	".msg": "convert Outlook's message to .eml with 'msgconvert FILE', and import that",
	".olm": "add this account to Outlook by IMAP, and copy the folders there",
	".gz":  unpack, ".bz2": unpack, ".xz": unpack, ".zst": unpack,
}

const (
	convertOutlook = "convert Outlook's file with 'readpst -e -o FOLDER FILE' (package pst-utils), and import that folder"
	unpack         = "unpack it first"
)

// withAdvice adds the advice for a file's extension to the error about its format.
func withAdvice(err error, name string) error {
	if advice, known := formatAdvice[strings.ToLower(filepath.Ext(name))]; known {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// fail records a file or folder that cannot be read, so that the others are still imported.
func (c *catalog) fail(path string, err error) error {
	if path == c.Root {
		return err
	}
	c.boxes = append(c.boxes, Mailbox{Name: c.nameOf(path), origin: c.relative(path), err: err})
	return c.checkWeight()
}

// relative returns the path of a file as the user knows it.
func (c *catalog) relative(path string) string {
	if path == c.Root {
		return filepath.Base(path)
	}
	return strings.TrimPrefix(path, c.Root+string(filepath.Separator))
}

func (c *catalog) folder(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return c.fail(dir, err)
	}
	if isMaildir(dir) {
		if err := c.maildir(dir); err != nil {
			return err
		}
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
			return isMaildirPart(filepath.Join(dir, e.Name()))
		})
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int {
		return cmp.Compare(mhNumber(a.Name()), mhNumber(b.Name()))
	})
	err = c.files(dir, entries)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		copies := filepath.Ext(path) == ".mozmsgs" // copies that Thunderbird makes for desktop search
		if err == nil && e.IsDir() && !copies && !holdsDetached(path) {
			err = cmp.Or(c.folder(path), c.ctx.Err())
		}
	}
	return err
}

// files reads the files of one directory, so that its MH sequences can be freed before the next.
func (c *catalog) files(dir string, entries []fs.DirEntry) (err error) {
	sequences := readSequences(dir)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case err != nil:
		case e.Type().IsRegular():
			err = cmp.Or(c.file(path, sequences), c.ctx.Err())
		case e.Type() == fs.ModeSymlink && !isIndexLink(path):
			err = c.fail(path, errLink)
		}
	}
	if names := sequences.others(); err == nil && len(names) > 0 {
		box := &c.boxes[c.placeOfFolder(dir)]
		box.notes = append(box.notes, shorten(fmt.Sprintf(
			"the MH sequences %q were dropped: only unseen, flagged and replied are read", names)))
	}
	return err
}

func (c *catalog) maildir(dir string) error {
	messages, err := listMaildir(dir, c.Largest)
	if err != nil {
		return c.fail(dir, err)
	}
	box := c.placeOfFile(c.below(maildir{c.Root}.nameOf(dir)), filepath.Join(dir, "cur"))
	for _, m := range messages {
		err = cmp.Or(err, c.add(box, m))
	}
	return err
}

// file classifies a file by its content. The name only distinguishes a single message with a "From
// " line from an mbox, and a damaged message from a non-mail file.
func (c *catalog) file(path string, mh sequences) error {
	head, err := readFile(path, mailfile.HeadSize)
	name := filepath.Base(path)
	single := strings.EqualFold(filepath.Ext(name), ".eml") || mh != nil && mhNumber(name) > 0
	switch {
	case err != nil && !isIndexFile(name):
		return c.fail(path, err)
	case mh != nil && (name[0] == ',' || name[0] == '#') && mhNumber(name[1:]) > 0:
		c.deleted[c.placeOfFolder(filepath.Dir(path))]++
	case mailfile.IsMbox(head) && !single:
		return c.mbox(path)
	case mailfile.IsMbox(head), mailfile.IsSingle(head):
		return c.single(path, mh)
	case len(head) == 0 && isMailbox(path):
		c.placeOfFile(c.nameOf(path), path)
		return c.checkWeight()
	case isIndexFile(name):
	case single || filepath.Ext(name) == ".emlx":
		return c.add(c.placeOfFolder(filepath.Dir(path)),
			Message{file: c.relative(path), err: errors.New("the file does not begin with a mail header")})
	case hasMailExtension(name) || isMailbox(path):
		return c.fail(path, withAdvice(errFormat, name))
	case len(head) > 0:
		c.omitted.Files++
		if len(c.omitted.Names) < maxListed {
			c.omitted.Names = append(c.omitted.Names, name)
		}
	}
	return nil
}

func (c *catalog) mbox(path string) error {
	f, err := crypt.Open(path)
	if err != nil {
		return c.fail(path, err)
	}
	defer f.Close()
	name, file, spans, number := c.nameOf(path), c.relative(path), c.spans, 0
	own := func() int { return c.placeOfFile(name, path) }
	err = mailfile.Split(f, c.Largest, func(m mailfile.Message) error {
		number++
		span, in := m.Span, Message{file: file, number: number}
		in.Open = func() (io.ReadCloser, error) { return spans.open(path, span) }
		if m.Octets == nil {
			in.Key, in.Size = fmt.Sprintf("octet %d", span.Offset), span.Length
			return c.add(own(), in)
		}
		m.Octets = withoutFields(m.Octets, statusFields)
		return c.sort(own, m, in)
	})
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		return c.fail(path, fmt.Errorf("after %d messages: %w", number, err))
	}
	return err
}

func (c *catalog) single(path string, mh sequences) error {
	own := func() int { return c.placeOfFolder(filepath.Dir(path)) }
	if path == c.Root {
		own = func() int { return c.place(c.below(storage.Inbox)) }
	}
	largest := c.Largest
	in := Message{file: c.relative(path), Open: func() (io.ReadCloser, error) {
		m, _, err := readSingle(path, largest)
		return io.NopCloser(bytes.NewReader(m.Octets)), err
	}}
	m, missing, err := readSingle(path, largest)
	if err != nil { // the error is reported when the message is opened
		in.Key = in.file
		return c.add(own(), in)
	}
	c.omitted.Attachments += missing
	if missing > 0 {
		in.drop("attachments are missing: Apple Mail has not downloaded them")
	}
	m.Flags = append(m.Flags, mh.flags(mhNumber(filepath.Base(path)))...)
	return c.sort(own, m, in)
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

// sort files a message under its labels, or else in its file's mailbox. Files have no UIDs, so its
// key is a digest of the text without flag fields, plus a counter for duplicates.
func (c *catalog) sort(own func() int, m mailfile.Message, in Message) error {
	if m.Expunged {
		c.deleted[own()]++
		return nil
	}
	if m.Unrecognized {
		c.omitted.Labels++
	}
	if m.Joined {
		in.drop(`another message may begin in it, at a line with a no-break space after "From"; ` +
			"to import it by itself, put an ordinary space there")
	}
	if m.Truncated {
		in.drop("some labels or keywords were dropped: there are too many")
	}
	state := stateOf(m.Flags)
	state.dropped = append(state.dropped, in.dropped...)
	in.Size, in.Date, in.State = int64(len(m.Octets)), m.Date, state
	var boxes []int
	for _, label := range m.Folders {
		boxes = append(boxes, c.place(label))
	}
	if len(boxes) == 0 {
		boxes = append(boxes, own())
	}
	stable := withoutFields(m.Octets, changingFields)
	for _, box := range boxes {
		in.Key = c.key(box, stable)
		if len(stable) < len(m.Octets) {
			in.oldKey = c.key(box, m.Octets)
		}
		if err := c.add(box, in); err != nil {
			return err
		}
	}
	return nil
}

// changingFields are rewritten by a program when flags or labels change.
var changingFields = []string{"X-Mozilla-Status", "X-Mozilla-Status2", "X-Mozilla-Keys",
	"X-Gmail-Labels", "X-IMAPbase", "X-UID"}

// key returns the key for the next message with this text in a mailbox.
func (c *catalog) key(box int, text []byte) string {
	sum := sha256.Sum256(text)
	key := copyKey{box, [16]byte(sum[:])}
	c.copies[key]++
	return fmt.Sprintf("%x-%d", key.digest, c.copies[key])
}

// place finds a mailbox in boxes by its name, or adds it.
func (c *catalog) place(name string) int {
	if _, known := c.places[name]; !known {
		c.places[name] = c.addMailbox(name)
	}
	return c.places[name]
}

// placeOfFile returns the mailbox for a file or directory. Each gets its own, even if names collide
// as with Work and Work.mbox, unless the user chose one mailbox for all.
func (c *catalog) placeOfFile(name, path string) int {
	if _, known := c.origins[path]; !known {
		at := c.place(name)
		if c.boxes[at].origin != "" && name != c.Into {
			at = c.addMailbox(name)
		}
		c.boxes[at].origin, c.origins[path] = c.relative(path), at
	}
	return c.origins[path]
}

// placeOfFolder is like placeOfFile, for a directory with one file per message.
func (c *catalog) placeOfFolder(dir string) int {
	return c.placeOfFile(c.nameOf(dir), appleMailbox(dir))
}

func (c *catalog) addMailbox(name string) int {
	box := Mailbox{Name: name, Validity: "mbox"}
	if name != c.Into {
		box.Use = useByName(name)
	}
	c.boxes = append(c.boxes, box)
	return len(c.boxes) - 1
}

func (c *catalog) add(box int, m Message) error {
	c.weight += 1 + len(m.Keywords)/2 + len(m.dropped)
	c.boxes[box].Messages = append(c.boxes[box].Messages, m)
	return c.checkWeight()
}

func (c *catalog) checkWeight() error {
	const mailboxWeight = 50 // a mailbox counts as this many messages, because its name may be long
	if c.Most > 0 && c.weight+mailboxWeight*len(c.boxes) > c.Most {
		return ErrTooMuch
	}
	return c.ctx.Err()
}
