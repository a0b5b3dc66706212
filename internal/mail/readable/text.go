// Package readable chooses the parts of a message that a reader sees, and gives them as one text.
package readable

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"strings"
	"time"
	"unicode/utf8"

	"trivet/format/calendar"
	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// MaxText limits a text in bytes, without the notes on what it leaves out.
const MaxText = 1 << 20

// Limits of the notes.
const (
	maxNamedFiles = 50
	maxFileName   = 200 // bytes
)

// Text returns the parts of a message that the webmail shows, with the targets of links. Its last
// lines name what is left out, each as "[Left out: …]".
func Text(body io.ReaderAt, root *message.Part) (string, error) {
	w := writer{body: body}
	err := w.message(root)
	return w.String(), err
}

// FileText returns the text of an attachment whose words the search finds: a text, a message or an office
// document. For any other, it returns "".
func FileText(body io.ReaderAt, p *message.Part) (text string, err error) {
	w := writer{body: body}
	switch {
	case p.Enclosed() && len(p.Children) > 0:
		err = w.enclosed(p)
	case p.IsDocument():
		text, err = new(message.Documents).Text(p, w.raw(p))
		if text != "" && isSpreadsheet(p) {
			w.add(spreadsheetNote)
		}
		w.add(text)
		w.cut = w.cut || len(text) > message.MaxDocumentText-utf8.UTFMax
	case p.Type == "text":
		err = w.text(p)
	}
	return w.String(), err
}

// spreadsheetNote comes before the text, of which an assistant may read only the start. Excel stores each distinct
// text once, apart from the numbers.
const spreadsheetNote = "[Left out: rows, columns and formats. The order below does not show which values belong together; " +
	"to calculate with them, import the table into a database]"

func isSpreadsheet(p *message.Part) bool {
	extension := strings.ToLower(path.Ext(p.Filename()))
	return strings.Contains(p.Subtype, "spreadsheet") || strings.HasPrefix(extension, ".xls") || extension == ".ods"
}

// writer collects the text of some parts, and what it leaves out.
type writer struct {
	body io.ReaderAt
	out  strings.Builder

	files       []Part
	hidden, cut bool
}

func (w *writer) raw(p *message.Part) io.Reader {
	return io.NewSectionReader(w.body, p.BodyOffset, p.BodySize)
}

func (w *writer) room() int { return max(MaxText-w.out.Len(), 0) }

// add appends a paragraph, as far as it fits. Its white space stays, so a plain message is returned unchanged.
func (w *writer) add(text string) {
	w.cut = w.cut || len(text) > w.room()
	text = textutil.Truncate(text, w.room())
	if strings.TrimSpace(text) != "" {
		w.out.WriteString(text + "\n\n")
	}
}

func (w *writer) message(root *message.Part) error {
	plan := NewPlan(root, "")
	w.files = append(append(w.files, plan.Files...), plan.Inline...)
	for _, t := range plan.Texts {
		if err := w.text(t.Part); err != nil {
			return err
		}
	}

	if invitation := root.Calendar(); invitation != nil {
		return w.events(invitation)
	}
	return nil
}

func (w *writer) enclosed(p *message.Part) error {
	from := ""
	if len(p.Envelope.From) > 0 {
		from = p.Envelope.From[0].Addr()
	}

	w.add("From: " + from + "\nSubject: " + message.DecodeHeader(p.Envelope.Subject))
	return w.message(p.Children[0])
}

func (w *writer) text(p *message.Part) error {
	in := message.DecodeText(p, w.raw(p))
	if p.Subtype == "html" {
		return w.html(in)
	}

	text, err := io.ReadAll(io.LimitReader(in, int64(w.room())+1))
	w.add(string(text))
	return err
}

// events adds the title, time and place of the events in an invitation.
func (w *writer) events(p *message.Part) error {
	data, err := io.ReadAll(io.LimitReader(message.DecodeText(p, w.raw(p)), MaxText))
	if err != nil {
		return err
	}
	object, err := calendar.Parse(data)
	if err != nil {
		return nil // a note names the file
	}

	for _, e := range object.Events() {
		text := "Event: " + e.Text("SUMMARY")
		for _, field := range [][2]string{{"Starts", timeText(e.Start())}, {"Ends before", timeText(e.End())},
			{"Repeats", e.Text("RRULE")}, {"Location", e.Text("LOCATION")}, {"Status", e.Status()}} {
			if field[1] != "" {
				text += "\n" + field[0] + ": " + field[1]
			}
		}
		w.add(text)
	}
	return nil
}

func timeText(t calendar.Time) string {
	switch {
	case t.IsZero():
		return ""
	case t.Floating():
		return strings.TrimSpace(strings.TrimSuffix(t.Wall.Format("2006-01-02 15:04"), " 00:00") + " " + t.TZID)
	}
	return t.In(time.UTC).Format("2006-01-02 15:04 UTC")
}

// String returns the text, followed by the notes.
func (w *writer) String() string {
	var notes strings.Builder
	note := func(format string, args ...any) { fmt.Fprintf(&notes, "[Left out: "+format+"]\n\n", args...) }
	if w.cut {
		note("the rest of the text")
	}
	if w.hidden {
		note("text that the sender has hidden")
	}

	for _, f := range w.files[:min(len(w.files), maxNamedFiles)] {
		name := cmp.Or(message.DecodeHeader(f.Filename()), "part "+f.Number)
		note("the file %q, %s/%s", textutil.Abbreviate(name, maxFileName), f.Type, f.Subtype)
	}
	if more := len(w.files) - maxNamedFiles; more > 0 {
		note("further files: %d", more)
	}
	return strings.ToValidUTF8(strings.TrimSuffix(w.out.String()+notes.String(), "\n\n"), "\ufffd")
}
