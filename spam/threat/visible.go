package threat

import (
	"strconv"
	"strings"

	"golang.org/x/net/html/atom"
)

// maxOpenElements limits the nesting that is followed. Deeper elements inherit their visibility.
const maxOpenElements = 100

// openElements follows which text of an HTML document a reader sees. It knows only style
// attributes, not style sheets.
type openElements []element

type element struct {
	tag     atom.Atom
	removed bool // it is not drawn, nor is anything within it
	tiny    bool // its font is too small to read, until an inner element sets another size
}

func (o openElements) innermost() element {
	if len(o) == 0 {
		return element{}
	}
	return o[len(o)-1]
}

// hidden reports whether text at the current position is invisible.
func (o openElements) hidden() bool { return o.innermost().removed || o.innermost().tiny }

// start records a start tag with its style attribute.
func (o *openElements) start(tag atom.Atom, style string) {
	switch tag {
	case atom.Area, atom.Base, atom.Br, atom.Col, atom.Embed, atom.Hr, atom.Img, atom.Input,
		atom.Link, atom.Meta, atom.Source, atom.Wbr:
		return // these have no end tag
	case atom.P, atom.Li, atom.Td:
		if o.innermost().tag == tag { // their end tag is optional
			o.end(tag)
		}
	}
	if len(*o) < maxOpenElements {
		e := o.innermost()
		e.tag, e.removed = tag, e.removed || tag == atom.Noframes
		e.apply(style)
		*o = append(*o, e)
	}
}

// end records an end tag, which also closes the elements within.
func (o *openElements) end(tag atom.Atom) {
	for i := len(*o) - 1; i >= 0; i-- {
		if (*o)[i].tag == tag {
			*o = (*o)[:i]
			return
		}
	}
}

// apply sets the element's visibility from the declarations of a style attribute.
func (e *element) apply(style string) {
	flat, clipped := false, false
	for declaration := range strings.SplitSeq(strings.ToLower(style), ";") {
		property, value, _ := strings.Cut(declaration, ":")
		value, _, _ = strings.Cut(value, "!")
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(property) {
		case "display", "visibility":
			e.removed = e.removed || value == "none" || value == "hidden"
		case "opacity":
			e.removed = e.removed || isAtMost(value, 0.05)
		case "font-size":
			e.tiny = isAtMost(value, 2)
		case "height", "max-height", "width", "max-width":
			flat = flat || isAtMost(value, 1)
		case "overflow":
			clipped = value == "hidden"
		}
	}
	e.removed = e.removed || flat && clipped
}

// isAtMost reports whether a CSS value is a number, in pixels or points, that is at most limit.
func isAtMost(value string, limit float64) bool {
	number := strings.TrimRight(value, "ptx")
	if number == "" || number[len(number)-1] > '9' {
		return false
	}
	n, err := strconv.ParseFloat(number, 64)
	return err == nil && n <= limit
}
