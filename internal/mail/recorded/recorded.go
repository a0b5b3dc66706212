// Package recorded reads from a stored header how a message reached its receiver, which may have been
// this server or another. It makes no DNS queries, and ignores the trace fields that the sender wrote.
package recorded

import (
	"cmp"
	"net/netip"
	"regexp"
	"strings"

	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// Read returns a message with the given header, and with the client, the reverse path and the
// authentication results that its receiver noted. What the receiver did not note stays empty.
func Read(header []byte) *spam.Message {
	r := reader{Message: &spam.Message{Header: header, Author: spam.Authors(header)}}
	r.MailFrom = strings.Trim(r.Field("Return-Path"), "<> ")
	for field := range message.Fields(header) {
		switch {
		case field.Is("Received") && r.Helo == "":
			r.readHop(field.Value())
		case field.Is("Authentication-Results"):
			r.readResults(field.Value())
		}
	}
	r.proveAuthor()
	return r.Message
}

// reader reads trace fields from the top. Once it knows the client, it has passed the receiver's
// border, below which the sender may have written anything.
type reader struct {
	*spam.Message
	hops     int
	inner    hop    // the last hop from a public address in the receiver's own domain
	border   string // the host that accepted the message from the client
	verified bool   // results have been read
	verifier string // their authserv-id
}

var (
	hopClauses = regexp.MustCompile(`(?s)^from\s+((\S+).*?)\sby\s+(\S+)`)
	hopAddress = regexp.MustCompile(`(?:\(([\w.-]+?)\.?\s+)?\[(?:IPv6:)?([\da-fA-F.:]+)\]|\(([\d.]+)\)`)
	hopHelo    = regexp.MustCompile(`(?i)\b(helo|ehlo)[= ][^\s)]+`)
	directHop  = regexp.MustCompile(`^from \S+ \(\[\S+\]\)\s+by \S+ with (E|UTF8)?SMTPS? id `)
)

// Direct reports whether the last hop has the form in which Trivet notes mail from another server.
func Direct(header []byte) bool {
	hop, _ := message.FindHeader(header, "Received")
	return directHop.MatchString(hop)
}

// readHop takes the client from a Received field, unless the hop is within the receiver's systems.
func (r *reader) readHop(value string) {
	r.hops++
	clauses := hopClauses.FindStringSubmatch(value)
	if clauses == nil {
		return
	}
	ip, reverse := clientOf(clauses[1])
	h := hop{ip, clauses[2], reverse, reverseResult(clauses[1], reverse), strings.ToLower(clauses[3])}
	switch {
	case r.IP.IsValid(): // results above this field have named the client
		if ip == r.IP {
			r.Helo = h.helo
		}
	case r.hops == 1 && directHop.MatchString(value):
		r.cross(h)
	case !ip.IsGlobalUnicast() || ip.IsPrivate():
	case h.reverseResult == "pass" && threat.Organization(reverse) == threat.Organization(h.by):
		r.inner = h
	default:
		r.cross(h)
	}
}

// hop is a Received field.
type hop struct {
	ip                               netip.Addr
	helo, reverse, reverseResult, by string
}

// cross takes a hop as the receiver's border.
func (r *reader) cross(h hop) {
	r.IP = h.ip
	r.Helo = h.helo
	r.Reverse = cmp.Or(r.Reverse, h.reverse)
	r.ReverseResult = cmp.Or(r.ReverseResult, h.reverseResult)
	r.border = h.by
}

// reverseResult returns what a from clause says about the client's reverse name, or "".
func reverseResult(clause, reverse string) string {
	switch {
	case strings.Contains(clause, "may be forged"):
		return "fail"
	case reverse != "":
		return "pass"
	case strings.Contains(clause, "(unknown "):
		return "permerror"
	}
	return ""
}

// clientOf returns the last address of a from clause, because the client chooses the first word.
func clientOf(clause string) (ip netip.Addr, reverse string) {
	all := hopAddress.FindAllStringSubmatch(hopHelo.ReplaceAllString(clause, ""), -1)
	if all == nil {
		return ip, ""
	}
	last := all[len(all)-1]
	ip, _ = netip.ParseAddr(cmp.Or(last[2], last[3])) // the zero address stands for none
	if strings.Contains(last[1], ".") {
		reverse = strings.ToLower(last[1])
	}
	return ip.Unmap(), reverse
}
