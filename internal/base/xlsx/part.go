package xlsx

import (
	"encoding/xml"
	"fmt"
	"io"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// part reads one XML file of the archive. It holds nothing that must be closed.
type part struct {
	decoder *xml.Decoder
	limited io.LimitedReader
}

func (w *Workbook) openPart(name string) (*part, error) {
	file, err := w.archive.Open(name)
	if err != nil {
		return nil, fmt.Errorf("the workbook is damaged: its part %.80q cannot be opened", name)
	}

	p := &part{limited: io.LimitedReader{R: file, N: maxElement}}
	p.decoder = xml.NewDecoder(&p.limited)
	return p, nil
}

// renew allows another maxElement bytes to be read.
func (p *part) renew() { p.limited.N = maxElement }

// explain turns an error of the decoder into one for the user.
func (p *part) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case p.limited.N <= 0:
		return fmt.Errorf("a row, a text or the styles of the workbook exceed %d MiB; save it as CSV", maxElement>>20)
	case err == io.EOF:
		return damaged(io.ErrUnexpectedEOF)
	}
	return damaged(err)
}

// finish reads the rest, which verifies the part's checksum.
func (p *part) finish() error {
	_, err := io.Copy(io.Discard, p.limited.R)
	return p.explain(err)
}

// find advances to the next element of a name, or else to the end of the element parent.
func (p *part) find(name, parent string) (element xml.StartElement, found bool, _ error) {
	for {
		token, err := p.decoder.RawToken()
		if err != nil {
			return element, false, p.explain(err)
		}

		switch t := token.(type) {
		case xml.StartElement:
			if t.Name.Local == name {
				return t, true, nil
			}
		case xml.EndElement:
			if t.Name.Local == parent {
				return element, false, nil
			}
		}
	}
}

// content is what a cell or a shared text contains.
type content struct {
	text    string
	formula bool
}

// content reads up to the end of the open element, and joins its runs of text.
func (p *part) content(element string) (c content, _ error) {
	var text strings.Builder
	inText := false

	for {
		token, err := p.decoder.RawToken()
		if err != nil {
			return c, p.explain(err)
		}

		switch t := token.(type) {
		case xml.StartElement:
			inText = t.Name.Local == "v" || t.Name.Local == "t"
			c.formula = c.formula || t.Name.Local == "f"
			if t.Name.Local == "rPh" { // a guide to pronunciation
				if _, _, err := p.find("", "rPh"); err != nil {
					return c, err
				}
			}
		case xml.CharData:
			if inText {
				text.Write(t)
			}
		case xml.EndElement:
			inText = false
			if t.Name.Local == element {
				c.text = unescape(text.String())
				return c, nil
			}
		}
	}
}

var escaped = lazyregexp.New(`_x[0-9A-Fa-f]{4}_`)

// unescape restores the characters that XML cannot hold.
func unescape(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}

	return escaped.ReplaceAllStringFunc(text, func(match string) string {
		code, _ := strconv.ParseUint(match[2:6], 16, 16) // the pattern has checked it
		return string(rune(code))
	})
}
