package contacts

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"slices"
	"strings"

	"trivet/format/contentline"
	"trivet/format/textfile"
	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// Size limits in bytes. A longer property is dropped; a larger card counts as damaged.
const (
	maxProperty = 2 << 20
	maxCard     = 4 << 20
)

var binaryProperties = []string{"PHOTO", "LOGO", "SOUND", "KEY", "X-MS-CARDPICTURE"}

// vcardReader parses vCards. Existing libraries neither read version 2.1 nor recover from errors.
type vcardReader struct {
	in   *bufio.Reader
	emit func(Card) error
	// undeclared converts a part of a line that declares no charset. It is nil for a card that a client has sent,
	// which is read as mail is, because nobody can be asked.
	undeclared func(line int, text []byte) string
	marked     bool // the file has a byte order mark, so CHARSET applies only to encoded values

	line int   // lines that were read
	card *Card // nil between cards
	size int   // of card
}

// readVCardFile converts only the parts of a file that declare no charset, and only after it has unfolded them.
func readVCardFile(file io.ReadSeeker, raw *textfile.Reader, charset string, emit func(Card) error) error {
	survey, err := raw.Survey(charset)
	if err != nil {
		return err
	}
	first := vcardReader{in: raw.Reader, marked: raw.Charset != "", emit: func(Card) error { return nil },
		undeclared: func(line int, text []byte) string {
			survey.Add(line, []byte(lineBreaks.Replace(string(text))))
			return string(text)
		}}
	if err := first.read(); err != nil {
		return err
	}
	if err := survey.Err(); err != nil {
		return err
	}

	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if raw, err = textfile.Unchecked(file); err != nil {
		return err
	}
	second := vcardReader{in: raw.Reader, marked: first.marked, emit: emit,
		undeclared: func(_ int, text []byte) string { return survey.Text(text) }}
	return second.read()
}

func (r *vcardReader) read() error {
	for inAgent, last := false, ""; ; {
		begins := r.line + 1
		line, err := r.unfold()
		text := strings.Trim(string(line), "\ufeff \t\x1a") // joined files, and stored cards, have byte order marks
		switch begin, end := is(text, "BEGIN:VCARD"), is(text, "END:VCARD"); {
		case errors.Is(err, io.EOF):
			return r.end(Damaged)
		case err != nil:
		case inAgent || begin && is(last, "AGENT:"): // another person's card nested in this one
			inAgent = !end
			if begin && r.card != nil {
				r.card.omit("its nested AGENT card was left out")
			}
		case begin:
			err = r.end(Damaged)
			r.card = &Card{Line: begins}
		case is(text, "END:VCARDBEGIN:VCARD"): // concatenated files
			err = r.end("")
			r.card = &Card{Line: begins}
		case end:
			err = r.end("")
		case len(line) < maxProperty:
			r.add(text, begins)
		case r.card != nil:
			r.card.Shortened = true
		}
		last = text
		if err != nil {
			return err
		}
	}
}

func is(line, word string) bool { return strings.EqualFold(line, word) }

func (r *vcardReader) end(problem Problem) error {
	card, size := r.card, r.size
	r.card, r.size = nil, 0
	if card == nil {
		return nil
	}
	card.Problem = problem
	if size > maxCard {
		card.Problem = Damaged
	}
	return r.emit(*card)
}

func (r *vcardReader) add(text string, line int) {
	p, ok := r.parseProperty(text, line)
	if !ok && text != "" && r.card != nil {
		r.card.omit(fmt.Sprintf("line %d cannot be read, and was left out: %.40q", line, text))
	}
	if !ok || r.card == nil && !slices.Contains([]string{"VERSION", "N", "FN", "EMAIL"}, p.Name) {
		return
	}
	if r.card == nil { // BEGIN:VCARD is missing
		r.card = &Card{Line: line}
	}
	if r.size += len(text); r.size <= maxCard {
		r.card.Properties = append(r.card.Properties, p)
	}
}

// unfold reads a line and its continuations, keeping at most maxProperty bytes.
func (r *vcardReader) unfold() (line []byte, err error) {
	for first, quoted := true, false; ; first = false {
		piece, err := r.in.ReadSlice('\n')
		long := errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !long && (!errors.Is(err, io.EOF) || len(line)+len(piece) == 0) {
			return nil, err
		}
		piece = bytes.TrimRight(piece, "\r\n")
		if first {
			head, _, _ := bytes.Cut(piece, []byte(":"))
			quoted = bytes.Contains(bytes.ToUpper(head), []byte("QUOTED-PRINTABLE"))
		}
		unbroken, soft := bytes.CutSuffix(bytes.TrimRight(piece, " \t"), []byte("="))
		if soft = soft && quoted; soft {
			piece = unbroken
		}
		line = append(line, piece[:min(len(piece), maxProperty-len(line))]...)
		if long {
			continue
		}
		r.line++
		switch next, _ := r.in.Peek(len("END:VCARD")); { // an error recurs on the next read
		case len(next) == 0, is(string(next), "END:VCARD"):
			return line, nil
		case soft:
		case next[0] == ' ' || next[0] == '\t':
			_, _ = r.in.Discard(1) // cannot fail: the byte is buffered
		default:
			return line, nil
		}
	}
}

var lineBreaks = strings.NewReplacer("\r\n", `\n`, "\n", `\n`, "\r", `\n`)

// parseProperty reads a line, and decodes its text.
func (r *vcardReader) parseProperty(line string, number int) (p *contentline.Property, ok bool) {
	if p = contentline.Parse(line); p == nil || p.Name == "BEGIN" || p.Name == "END" {
		return nil, false
	}
	nameParams(p)
	r.convertParams(p, number)
	if slices.Contains(binaryProperties, p.Name) {
		if isBase64(p) {
			p.SetParam("ENCODING", "b").Value = strings.Join(strings.Fields(p.Value), "")
		}
		return p, true
	}
	value, charset := []byte(p.Value), p.Param("CHARSET")
	var err error
	switch {
	case is(p.Param("ENCODING"), "QUOTED-PRINTABLE"):
		value, err = io.ReadAll(quotedprintable.NewReader(bytes.NewReader(value)))
	case isBase64(p) && strings.HasPrefix(p.Name, "X-"): // need not be text
		return p, true
	case isBase64(p):
		value, err = base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(value), nil))
	case r.marked:
		charset = ""
	}
	p.Value = lineBreaks.Replace(r.convert(number, charset, value))
	return p.SetParam("ENCODING").SetParam("CHARSET"), err == nil
}

// convert returns a value of a line as text.
func (r *vcardReader) convert(line int, declared string, value []byte) string {
	if r.undeclared == nil {
		return message.DecodeCharset(declared, value)
	}
	if text, ok := textfile.Declared(declared, value); ok {
		return text
	}
	return r.undeclared(line, value)
}

// convertParams converts the parameters in a file, such as the label of an address.
func (r *vcardReader) convertParams(p *contentline.Property, line int) {
	declared := p.Param("CHARSET")
	if r.marked {
		declared = ""
	}

	for _, param := range p.Params {
		for i, value := range param.Values {
			if r.undeclared != nil && !textutil.IsASCII(value) {
				param.Values[i] = r.convert(line, declared, []byte(value))
			}
		}
	}
}

func isBase64(p *contentline.Property) bool {
	return is(p.Param("ENCODING"), "B") || is(p.Param("ENCODING"), "BASE64")
}

// nameParams names the parameters that version 2.1 allows to be written without a name.
func nameParams(p *contentline.Property) {
	for i, param := range p.Params {
		switch {
		case len(param.Values) > 0:
		case param.Name == "QUOTED-PRINTABLE", param.Name == "BASE64":
			p.Params[i] = contentline.Param{Name: "ENCODING", Values: []string{param.Name}}
		default:
			p.Params[i] = contentline.Param{Name: "TYPE", Values: []string{param.Name}}
		}
	}
}
