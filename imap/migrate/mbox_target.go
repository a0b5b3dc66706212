package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"trivet/internal/base/durable"
	"trivet/storage"
)

// mboxWriter writes the mboxrd format: a line that starts with "From ", after any number of ">",
// gets another ">". Flags are stored in Status, X-Status and X-Keywords.
// The format cannot keep a message's own Status field, and ends each message with a newline.
type mboxWriter struct{ w *bufio.Writer }

// mboxStream is a [Target] that writes one mailbox to a stream.
type mboxStream struct{ mboxWriter }

// NewMboxStream writes one mailbox as an mbox.
func NewMboxStream(w io.Writer) Target {
	return mboxStream{mboxWriter{bufio.NewWriterSize(w, 64<<10)}}
}

func (mboxStream) begin(string, []string, *notes) error { return nil }

func (s mboxStream) end(complete bool) error {
	if !complete {
		return nil
	}
	return s.w.Flush()
}

// mboxTarget writes a file for each mailbox.
type mboxTarget struct {
	mboxWriter
	root, path string
	file       *os.File // temporary file, renamed to path when complete
	written    written
}

// NewMbox writes an mbox file (mboxrd) for each mailbox into a folder.
func NewMbox(root string) (Target, error) {
	return &mboxTarget{root: root, written: written{}}, durable.MkdirAll(root)
}

// escapeDirectory returns the directory for a level of a name. It differs where a file system or
// an import would give the name another meaning.
func escapeDirectory(level string) string {
	switch ext := filepath.Ext(level); {
	case level == "cur":
		return "%63ur"
	case level == "." || level == ".." || ext == ".mbox" || ext == ".sbd" || ext == ".mozmsgs":
		return strings.ReplaceAll(level, ".", escapedDot)
	}
	return level
}

// unescapeDirectory undoes escapeDirectory, and leaves all other names alone.
func unescapeDirectory(name string) string {
	if level, err := url.PathUnescape(name); err == nil && escapeDirectory(level) == name {
		return level
	}
	return name
}

// mboxName returns the path of a mailbox's file within an export.
func mboxName(mailbox string, to *notes) string {
	levels := strings.Split(mailbox, storage.Delimiter)
	for i, level := range levels {
		if i < len(levels)-1 {
			level = escapeDirectory(level)
		}
		levels[i] = fileName(level, mailbox, to)
	}
	levels[len(levels)-1] += ".mbox"
	return filepath.Join(levels...)
}

func (t *mboxTarget) begin(mailbox string, _ []string, to *notes) (err error) {
	t.path = filepath.Join(t.root, mboxName(mailbox, to))
	if err := cmp.Or(t.written.claim(t.path), durable.MkdirAll(filepath.Dir(t.path))); err != nil {
		return err
	}
	// No mailbox has a % of its own, so none has this name.
	t.file, err = os.OpenFile(t.path+".%", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	t.w = bufio.NewWriterSize(t.file, 64<<10)
	return err
}

func (t mboxWriter) add(m *outgoing, payload io.Reader) error {
	for _, keyword := range m.Keywords {
		if strings.Contains(keyword, ",") {
			m.drop("the keyword %q will be read as several: in an mbox, commas separate them", keyword)
		}
	}
	fmt.Fprintf(t.w, "From MAILER-DAEMON %s\n", m.date.UTC().Format("Mon Jan _2 15:04:05 2006"))
	r := bufio.NewReaderSize(payload, 64<<10)
	inHeader, status := true, false
	for {
		line, err := r.ReadBytes('\n')
		if len(line) > 0 {
			text := bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
			if inHeader && len(text) == 0 {
				t.writeFlags(m.State)
				inHeader = false
			}
			if status = inHeader && inField(text, statusFields, status); !status {
				t.line(text)
			} else if !slices.Contains(m.dropped, ownStatus) {
				m.drop(ownStatus)
			}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	if inHeader { // there is no body
		t.writeFlags(m.State)
	}
	return t.w.WriteByte('\n')
}

func (t mboxWriter) line(text []byte) {
	if bytes.HasPrefix(bytes.TrimLeft(text, ">"), []byte("From ")) {
		_ = t.w.WriteByte('>') // the writer remembers its error
	}
	_, _ = t.w.Write(text)
	_ = t.w.WriteByte('\n')
}

const ownStatus = "its own Status, X-Status or X-Keywords field was replaced: an mbox keeps flags there"

func (t mboxWriter) writeFlags(f State) {
	status, x := "O", ""
	if f.Flags&storage.FlagSeen != 0 {
		status = "RO"
	}
	for _, flag := range []struct {
		bit    storage.Flags
		letter string
	}{{storage.FlagAnswered, "A"}, {storage.FlagFlagged, "F"}, {storage.FlagDeleted, "D"}, {storage.FlagDraft, "T"}} {
		if f.Flags&flag.bit != 0 {
			x += flag.letter
		}
	}
	fmt.Fprintf(t.w, "Status: %s\n", status)
	if x != "" {
		fmt.Fprintf(t.w, "X-Status: %s\n", x)
	}
	if len(f.Keywords) > 0 {
		fmt.Fprintf(t.w, "X-Keywords: %s\n", strings.Join(f.Keywords, " "))
	}
}

func (t *mboxTarget) end(complete bool) error {
	err := errors.Join(t.w.Flush(), durable.SyncFile(t.file), t.file.Close())
	if err != nil || !complete {
		return errors.Join(err, os.Remove(t.file.Name()))
	}
	return durable.Replace(t.file.Name(), t.path)
}
