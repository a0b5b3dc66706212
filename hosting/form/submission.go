package form

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"

	"trivet/hosting/rules"
	"trivet/internal/base/unicode15"
)

const (
	maxFields = 500
	maxName   = 200
	maxText   = 256 << 10 // size limit of all text fields together
	// honeypot is a hidden field that only bots fill in.
	honeypot = "_gotcha"
)

// Submission holds a form's submitted fields and files, in page order.
type Submission struct {
	Fields  []Field
	Files   []File
	Trapped bool   // the honeypot was filled in
	User    string // who was logged in

	parts, text int
}

// Field is a submitted field. Multiple values, including attached files' names, are on separate
// lines.
type Field struct{ Name, Value string }

// File is an attached file.
type File struct {
	Field, Name, Type string
	Content           []byte
}

// Read parses a request body, whose size the caller must limit. Its errors are shown to the
// visitor.
func Read(body io.Reader, contentType string, f *rules.Form) (s *Submission, err error) {
	s = &Submission{}
	switch kind, params, _ := mime.ParseMediaType(contentType); kind {
	case "application/x-www-form-urlencoded":
		err = s.readPairs(body)
	case "multipart/form-data":
		err = s.readParts(multipart.NewReader(body, params["boundary"]))
	default:
		err = errors.New("send it as application/x-www-form-urlencoded or multipart/form-data")
	}
	if err != nil {
		return nil, err
	}
	return s, s.check(f)
}

func (s *Submission) readPairs(body io.Reader) error {
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	for pair := range strings.SplitSeq(string(text), "&") {
		name, value, _ := strings.Cut(pair, "=")
		name, badName := url.QueryUnescape(name)
		value, badValue := url.QueryUnescape(value)
		if err := errors.Join(badName, badValue, s.add(name, value)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Submission) readParts(parts *multipart.Reader) error {
	for {
		part, err := parts.NextPart()
		if err == io.EOF { // not errors.Is: a truncated body wraps io.EOF
			return nil
		}
		if err == nil {
			err = s.readPart(part)
		}
		if err != nil {
			return err
		}
	}
}

func (s *Submission) readPart(part *multipart.Part) error {
	content, err := io.ReadAll(part)
	if err != nil {
		return err
	}
	name := clean(part.FileName())
	if name == "" {
		return s.add(part.FormName(), string(content))
	}
	if len(name) > maxName {
		return fmt.Errorf("the name of a file has more than %d bytes", maxName)
	}
	kind, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type"))
	if top, _, valid := strings.Cut(kind, "/"); !valid || len(kind) > maxName ||
		top == "multipart" || top == "message" { // these types cannot be base64-encoded in mail
		kind = "application/octet-stream"
	}
	s.Files = append(s.Files, File{clean(part.FormName()), name, kind, content})
	return s.add(part.FormName(), name)
}

var plainLines = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\x00", "")

func clean(text string) string { return plainLines.Replace(strings.ToValidUTF8(text, "\ufffd")) }

func (s *Submission) add(name, value string) error {
	s.parts, s.text = s.parts+1, s.text+len(value)
	if s.parts > maxFields || s.text > maxText || len(name) > maxName {
		return fmt.Errorf("it has more than %d fields, %v of text, or %d bytes in a name",
			maxFields, rules.Size(maxText), maxName)
	}
	name, value = clean(name), clean(value)
	switch i := s.index(name); {
	case strings.TrimSpace(value) == "":
	case name == honeypot:
		s.Trapped = true
	case i >= 0:
		s.Fields[i].Value += "\n" + value
	default:
		s.Fields = append(s.Fields, Field{name, value})
	}
	return nil
}

func (s *Submission) index(name string) int {
	return slices.IndexFunc(s.Fields, func(f Field) bool { return f.Name == name })
}

func (s *Submission) check(f *rules.Form) error {
	for _, name := range f.Required {
		if s.index(name) < 0 {
			return fmt.Errorf("the field %q is not filled in", name)
		}
	}
	if len(s.Files) > *f.Files {
		return fmt.Errorf("too many files are attached; the limit is %d", *f.Files)
	}
	if len(s.Fields) == 0 {
		return errors.New("nothing is filled in")
	}
	return nil
}

// digest returns a hash that is the same for a repeated submission.
func (s *Submission) digest() string {
	h := sha256.New()
	h.Write(unicode15.Quotef("%q %q", s.User, s.Fields))
	for _, f := range s.Files {
		fmt.Fprintf(h, " %x", sha256.Sum256(f.Content))
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}
