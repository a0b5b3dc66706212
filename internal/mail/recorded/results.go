package recorded

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/spam"
	"trivet/spam/threat"
)

// maxClauses bounds the results that are read of one field.
const maxClauses = 64

var strictPolicy = regexp.MustCompile(`\b(p|action)=(quarantine|o?reject)`)

// clause is the part of an Authentication-Results field (RFC 8601) between two semicolons.
type clause struct {
	words   []string
	comment string
}

// head returns the method and its result, or the authserv-id alone.
func (c clause) head() (name, result string) {
	name, result, _ = strings.Cut(cmp.Or(c.words...), "=")
	return name, result
}

func (c clause) property(name string) string {
	for _, word := range c.words {
		if value, found := strings.CutPrefix(word, name+"="); found {
			return value
		}
	}
	return ""
}

// splitClauses splits a field. Senders choose parts of comments and quoted strings, so nothing in
// those separates words or clauses.
func splitClauses(value string) (all []clause) {
	var text, comment strings.Builder
	var quoted, escaped bool
	depth := 0
	for _, c := range strings.ToLower(value) + ";" {
		switch {
		case len(all) == maxClauses:
			return all
		case escaped || c == '\\':
			escaped = !escaped
		case c == '"' && depth == 0:
			quoted = !quoted
		case quoted:
			text.WriteString(strings.TrimSpace(string(c)))
		case c == '(':
			depth++
			text.WriteByte(' ')
		case c == ')' && depth > 0:
			depth--
		case depth > 0:
			comment.WriteRune(c)
		case c == ';':
			all = append(all, clause{strings.Fields(text.String()), comment.String()})
			text.Reset()
			comment.Reset()
		default:
			text.WriteRune(c)
		}
	}
	return all
}

// readResults reads an Authentication-Results field, if it is the receiver's.
func (r *reader) readResults(value string) {
	clauses := splitClauses(value)
	if clauses == nil {
		return
	}
	verifier, result := clauses[0].head()
	if result != "" { // Microsoft's servers leave their name out
		verifier = ""
	}
	if !r.IP.IsValid() && verifier == r.inner.by { // it has checked another customer of its own provider
		r.cross(r.inner)
	}
	if !r.trusts(verifier) {
		return
	}
	r.verified = true
	r.verifier = verifier
	for _, c := range clauses {
		r.readClause(c)
	}
}

// trusts reports whether the next results are the receiver's. Below the border they must be in its
// name, because it removes those from incoming mail (RFC 8601 section 5).
func (r *reader) trusts(verifier string) bool {
	if r.verified {
		return verifier != "" && verifier == r.verifier
	}
	return !r.IP.IsValid() || verifier == r.border
}

func (r *reader) readClause(c clause) {
	switch method, result := c.head(); {
	case method == "iprev":
		r.ReverseResult = result
		if result == "pass" {
			r.Reverse = c.comment
		}
	case method == "spf" && r.SPF == "" && c.property("smtp.mailfrom") != "":
		r.readSPF(c, result)
	case method == "dkim" && result != "none":
		signer := cmp.Or(c.property("header.d"), textutil.DomainOf(c.property("header.i")))
		r.DKIM = append(r.DKIM, spam.Signature{Domain: signer, Result: result})
	case method == "dmarc" && r.DMARC == "":
		r.DMARC = result
		r.Quarantined = result == "fail" && strictPolicy.MatchString(c.comment+" "+strings.Join(c.words, " "))
	}
}

func (r *reader) readSPF(c clause, result string) {
	r.SPF = result
	r.MailFrom = c.property("smtp.mailfrom")
	if !strings.Contains(r.MailFrom, "@") {
		r.MailFrom = "@" + r.MailFrom
	}
	if client, found := strings.CutPrefix(c.comment, "sender ip is "); found && !r.IP.IsValid() {
		r.IP, _ = netip.ParseAddr(client) // the zero address stands for none
	}
}

// proveAuthor sets Domain if DMARC has passed or, without DMARC, the domain or a parent has signed.
func (r *reader) proveAuthor() {
	domain := textutil.DomainOf(r.Sender())
	organization := threat.Organization(domain)
	r.DKIMAligned = slices.ContainsFunc(r.DKIM, func(s spam.Signature) bool {
		return s.Result == "pass" && strings.HasSuffix("."+domain, "."+s.Domain) &&
			threat.Organization(s.Domain) == organization
	})
	if r.DMARC == "pass" || r.DKIMAligned && r.DMARC != "fail" {
		r.Domain = domain
		r.Organization = organization
	}
}
