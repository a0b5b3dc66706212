package sieve

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// mailto is a parsed mailto URI (RFC 6068).
type mailto struct {
	recipients    []string
	subject, body string
}

func parseMailto(uri string) (m mailto, _ error) {
	invalid := fmt.Errorf(`%.80q is not a method of the form "mailto:user@example.org"`, uri)
	scheme, rest, _ := strings.Cut(uri, ":")
	to, query, _ := strings.Cut(rest, "?")
	for _, pair := range append([]string{"to=" + to}, strings.Split(query, "&")...) {
		name, escaped, _ := strings.Cut(pair, "=")
		value, err := url.PathUnescape(escaped)
		if err != nil {
			return m, invalid
		}
		switch lowerASCII(name) {
		case "subject":
			m.subject = value
		case "body":
			m.body = value
		case "to", "cc", "bcc":
			for _, written := range strings.FieldsFunc(value, func(c rune) bool { return c == ',' }) {
				address, err := parseAddress(written)
				if err != nil {
					return m, invalid
				}
				m.recipients = append(m.recipients, address)
			}
		}
	}
	if !strings.EqualFold(scheme, NotifyMethods) || m.recipients == nil {
		return m, invalid
	}
	return m, nil
}

func parseImportance(s string) (string, error) {
	name := map[string]string{"1": "high", "2": "normal", "": "normal", "3": "low"}[s]
	if name == "" {
		return "", fmt.Errorf(`the importance must be "1", "2" or "3", not %.20q`, s)
	}
	return name, nil
}

// notifyCommand compiles notify (RFC 5435 and 5436). Each recipient is one action.
func notifyCommand(c *call) command {
	c.tag(":options") // mailto defines none
	from, subject := parsed(c, c.option(":from"), parseSender), c.option(":message")
	importance, uri := parsed(c, c.option(":importance"), parseImportance), c.text("a mailto URI")
	method := parsed(c, uri, parseMailto)
	if uri.isConstant() {
		c.recipients = append(c.recipients, method(nil).recipients...)
	}
	return func(r *run) {
		m := method(r)
		r.spend(len(m.subject) + len(m.body)*len(m.recipients))
		options := &Mail{From: from(r), Importance: importance(r),
			Subject: oneLine(cmp.Or(r.expand(subject), m.subject))}
		for _, address := range m.recipients {
			r.add(Action{Verb: Notify, Target: address, Text: m.body, Mail: options}, false)
		}
	}
}

func isInvalidMethod(uri string) bool {
	_, err := parseMailto(uri)
	return err != nil
}

func validNotifyMethodTest(c *call) test {
	uris := c.list("URIs")
	return func(r *run) bool { return !slices.ContainsFunc(r.expandAll(uris), isInvalidMethod) }
}

func notifyCapabilityTest(c *call) test {
	uri, capability, m := c.text("a URI"), c.text("a capability"), c.matcher()
	return func(r *run) bool {
		return !isInvalidMethod(r.expand(uri)) && strings.EqualFold(r.expand(capability), "online") &&
			m.match(r, valuesOf("maybe"))
	}
}
