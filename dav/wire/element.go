package wire

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
)

// Limits of a document.
const (
	maxDepth = 32
	maxName  = 200 // bytes, with the namespace
)

var namespaces = [][2]string{
	{"D", "DAV:"},
	{"C", "urn:ietf:params:xml:ns:caldav"},
	{"CR", "urn:ietf:params:xml:ns:carddav"},
	{"CS", "http://calendarserver.org/ns/"},
	{"A", "http://apple.com/ns/ical/"},
}

var errUnreadable = errors.New("the XML is too deep, too large, or has an invalid name")

// Element is a parsed XML element. Its methods accept a nil receiver, meaning an absent element.
type Element struct {
	Name     string
	Children []*Element
	attrs    []xml.Attr
	text     []byte
}

// Parse parses a document and returns its root, or nil if it is empty. Custom entities are an
// error.
func Parse(r io.Reader, maxElements int) (*Element, error) {
	decoder, open := xml.NewDecoder(r), []*Element{{}}
	for count := 0; ; {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		inner := open[len(open)-1]
		switch t := token.(type) {
		case xml.StartElement:
			e := &Element{Name: Name(t.Name.Space, t.Name.Local), attrs: t.Attr}
			if count++; count > maxElements || len(open) > maxDepth || e.Name == "" {
				return nil, errUnreadable
			}
			inner.Children, open = append(inner.Children, e), append(open, e)
		case xml.CharData:
			inner.text = append(inner.text, t...)
		case xml.EndElement:
			if open = open[:len(open)-1]; len(open) == 1 {
				return inner, nil
			}
		}
	}
}

// Name returns this package's name for an element, or "" if the name is invalid or too long.
func Name(namespace, local string) string {
	if len(namespace)+len(local) > maxName || !isName(local) {
		return ""
	}
	for _, known := range namespaces {
		if namespace == known[1] {
			return known[0] + ":" + local
		}
	}
	return "{" + namespace + "}" + local
}

func isName(text string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
	return strings.IndexAny(text, letters) == 0 && strings.Trim(text, letters+"0123456789-.") == ""
}

// All returns the elements at the end of a path of names; "*" is any name.
func (e *Element) All(path ...string) (found []*Element) {
	if e == nil {
		return nil
	}
	if len(path) == 0 {
		return []*Element{e}
	}
	for _, child := range e.Children {
		if child.Name == path[0] || path[0] == "*" {
			found = append(found, child.All(path[1:]...)...)
		}
	}
	return found
}

// Find returns the first result of [Element.All], or nil.
func (e *Element) Find(path ...string) *Element {
	all := e.All(path...)
	if len(all) == 0 {
		return nil
	}
	return all[0]
}

// Data returns the element's character data, untrimmed.
func (e *Element) Data() []byte {
	if e == nil {
		return nil
	}
	return e.text
}

// Text returns the character data without surrounding white space.
func (e *Element) Text() string { return strings.TrimSpace(string(e.Data())) }

// Attr returns the value of an attribute, or "".
func (e *Element) Attr(name string) string {
	if e != nil {
		for _, a := range e.attrs {
			if a.Name == (xml.Name{Local: name}) {
				return a.Value
			}
		}
	}
	return ""
}

// Size returns the number of elements in the subtree, including e.
func (e *Element) Size() int {
	n := 1
	for _, child := range e.All("*") {
		n += child.Size()
	}
	return n
}

// Content serialises the element's text and children.
func (e *Element) Content() XML {
	parts := []XML{Text(string(e.text))}
	for _, child := range e.Children {
		var attrs []string
		for _, a := range child.attrs {
			if a.Name.Space == "" && a.Name.Local != "xmlns" && isName(a.Name.Local) {
				attrs = append(attrs, a.Name.Local, a.Value)
			}
		}
		parts = append(parts, tag(child.Name, attrs, []XML{child.Content()}))
	}
	return Join(parts...)
}
