package xlsx

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// part reads one XML file of the archive. It holds nothing that must be closed.
type part struct {
	decoder *xml.Decoder
	limited io.LimitedReader // bounds a token
	start   int64            // the offset of the element that maxElement bounds
	depth   int
}

func (w *Workbook) openPart(name string) (*part, error) {
	file, err := w.archive.Open(name)
	if err != nil {
		return nil, damaged(fmt.Errorf("its part %.80q cannot be opened", name))
	}

	p := &part{limited: io.LimitedReader{R: file}}
	p.decoder = xml.NewDecoder(&p.limited)
	return p, nil
}

// renew allows another maxElement bytes to be read.
func (p *part) renew() { p.start = p.decoder.InputOffset() }

var errLongElement = fmt.Errorf("a row or the styles of the workbook exceed %d MiB, or a text %d MiB; save it as CSV",
	maxElement>>20, maxToken>>20)

// Token implements [xml.TokenReader] within the limits. No caller reads beyond the root element, so the end of
// the file is an error.
func (p *part) Token() (xml.Token, error) {
	p.limited.N = maxToken
	token, err := p.decoder.RawToken()

	switch token.(type) {
	case xml.StartElement:
		p.depth++
	case xml.EndElement:
		p.depth--
	}

	switch {
	case p.limited.N <= 0, p.decoder.InputOffset()-p.start > maxElement:
		return nil, errLongElement
	case p.depth > maxDepth:
		return nil, damaged(errors.New("its XML is nested too deeply"))
	case err != nil:
		return nil, damaged(err)
	}
	return token, nil
}

// finish reads the rest, which verifies the part's checksum.
func (p *part) finish() error {
	if _, err := io.Copy(io.Discard, p.limited.R); err != nil {
		return damaged(err)
	}
	return nil
}

// find advances to the next element of a name, or else to the end of the element parent.
func (p *part) find(name, parent string) (element xml.StartElement, found bool, _ error) {
	for {
		token, err := p.Token()
		if err != nil {
			return element, false, err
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

// content holds the children of a cell or of a shared text.
type content struct {
	text    string
	inline  string // only the runs
	hasText bool   // even if it is empty
	formula bool
}

// content reads up to the end of the open element, and joins its runs of text.
func (p *part) content(element string) (c content, _ error) {
	var value, runs strings.Builder // some programs write both
	open := ""

	for {
		token, err := p.Token()
		if err != nil {
			return c, err
		}

		switch t := token.(type) {
		case xml.StartElement:
			open = t.Name.Local
			c.hasText = c.hasText || open == "v" || open == "t"
			c.formula = c.formula || t.Name.Local == "f"
			if t.Name.Local == "rPh" { // a guide to pronunciation
				if _, _, err := p.find("", "rPh"); err != nil {
					return c, err
				}
			}
		case xml.CharData:
			switch open {
			case "v":
				value.Write(t)
			case "t":
				runs.Write(t)
			}
		case xml.EndElement:
			open = ""
			if t.Name.Local == element {
				c.text = unescape(cmp.Or(value.String(), runs.String()))
				c.inline = unescape(runs.String())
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
