package sieve

import (
	"strings"

	"trivet/storage/message"
)

// childFields returns the header fields of all parts below the message.
func (r *run) childFields() []field {
	m := r.Message
	if r.children == nil {
		r.children = []field{}
		m.Root.Walk(func(p *message.Part) bool {
			if p != m.Root {
				header := m.bytes(p.HeaderOffset, p.BodyOffset, message.MaxHeader)
				r.spend(10 + 4*len(header)) // high enough to bound the memory too
				r.children = appendFields(r.children, header, false)
			}
			return true
		})
	}
	return r.children
}

// mimeTest returns a header test for the type or the parameters of a field such as Content-Type
// (RFC 5703 section 4.1).
func mimeTest(s selector, m *matcher, option string, parameters []text) test {
	return func(r *run) bool {
		return s.testWith(func(_ *run, list []string, value string) []string {
			whole, rest, _ := strings.Cut(value, ";")
			main, sub, _ := strings.Cut(whole, "/")
			switch option {
			case ":type":
				return append(list, strings.TrimSpace(main))
			case ":subtype":
				return append(list, strings.TrimSpace(sub))
			case ":contenttype":
				return append(list, strings.TrimSpace(whole))
			}
			r.spend(100 + len(rest)*len(parameters))
			// The scanner reads malformed parameters as the webmail and IMAP do.
			scanned := must(message.ScanParts(strings.NewReader("Content-Type: a/b;" + rest + "\r\n\r\n")))
			for _, name := range r.expandAll(parameters) {
				if value := scanned.Root.Params.Get(lowerASCII(name)); value != "" {
					list = append(list, value)
				}
			}
			return list
		}, m)(r)
	}
}
