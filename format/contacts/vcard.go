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
	in        *bufio.Reader
	converted bool // the file is already UTF-8, so CHARSET applies only to encoded values
	emit      func(Card) error
	line      int   // lines that were read
	card      *Card // nil between cards
	size      int   // of card
}

func readVCards(in *bufio.Reader, converted bool, emit func(Card) error) error {
	r := &vcardReader{in: in, converted: converted, emit: emit}
	for inAgent, last := false, ""; ; {
		begins := r.line + 1
		line, err := r.unfold()
		text := strings.Trim(string(line), "\ufeff \t\x1a")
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
	p, ok := parseProperty(text, r.converted)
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
func parseProperty(line string, converted bool) (p *contentline.Property, ok bool) {
	if p = contentline.Parse(line); p == nil || p.Name == "BEGIN" || p.Name == "END" {
		return nil, false
	}
	nameParams(p)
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
	case converted:
		charset = ""
	}
	p.Value = lineBreaks.Replace(message.DecodeCharset(charset, value))
	return p.SetParam("ENCODING").SetParam("CHARSET"), err == nil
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
