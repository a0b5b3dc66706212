package compat

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"
)

const davNamespaces = `xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav" ` +
	`xmlns:CR="urn:ietf:params:xml:ns:carddav" xmlns:CS="http://calendarserver.org/ns/" ` +
	`xmlns:A="http://apple.com/ns/ical/" xmlns:X="urn:made-up"`

// xmlTree is any XML element.
type xmlTree struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []xmlTree `xml:",any"`
}

// leaves returns the path and the text of each element without children.
func (e xmlTree) leaves(parent string) (facts []string) {
	path := parent + "/" + e.XMLName.Local
	if len(e.Children) == 0 {
		return []string{fmt.Sprintf("%s %q", path, e.Text)}
	}
	for _, child := range e.Children {
		facts = append(facts, child.leaves(path)...)
	}
	return facts
}

// properties asks for "PATH PROPERTY..." of a resource and its members, and returns those found.
func (p *probe) properties(line string) (facts []string) {
	words := strings.Fields(line)
	p.header = http.Header{"Depth": {"1"}, "Content-Type": {"application/xml"}}
	_, body := p.fetch(fmt.Sprintf("PROPFIND %s <D:propfind %s><D:prop><%s/></D:prop></D:propfind>",
		words[0], davNamespaces, strings.Join(words[1:], "/><")))
	var answer struct {
		Response []struct {
			Href     string `xml:"href"`
			Propstat []struct {
				Status []byte  `xml:"status"`
				Prop   xmlTree `xml:"prop"`
			} `xml:"propstat"`
		} `xml:"response"`
	}
	p.must(xml.Unmarshal(body, &answer))
	for _, r := range answer.Response {
		for _, found := range r.Propstat {
			if bytes.Contains(found.Status, []byte(" 200 ")) {
				facts = append(facts, found.Prop.leaves(strings.TrimPrefix(r.Href, words[0])+" ")...)
			}
		}
	}
	return facts
}
