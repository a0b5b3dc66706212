package smtp

import (
	"bytes"
	"strings"

	"trivet/internal/mail/envelope"
)

// maxHello limits the argument of EHLO, in bytes (RFC 5321 section 4.5.3.1.2).
const maxHello = 255

// hello records the client's name (RFC 5321 section 4.1.1.1). A false name is no reason to refuse
// mail (section 4.1.4). Package spam/sender scores it instead, also if it is this server's own.
func (c *connection) hello(verb string, arg []byte) ([]byte, *reply) {
	if len(arg) == 0 && !c.session.isSubmission() {
		return nil, errHello
	}

	name, _, _ := strings.Cut(string(arg), " ")
	c.session.helo = helloName(name)
	c.session.extended = verb == "EHLO"
	return []byte(verb + " " + c.session.helo + "\r\n"), nil
}

// unknownHello stands for a name that is missing or malformed.
const unknownHello = "unknown"

// helloName returns a client's name as it may go into a Received field.
func helloName(name string) string {
	if !isHello(name) {
		return unknownHello
	}
	return name
}

// isHello reports whether name looks like a domain or an address literal. It allows underscores,
// which many host names have.
func isHello(name string) bool {
	if name == "" || len(name) > maxHello {
		return false
	}
	return !strings.ContainsFunc(name, func(c rune) bool {
		return !envelope.IsAlphanumeric(c) && !strings.ContainsRune("-._:[]", c)
	})
}

// cutFold is a case-insensitive bytes.CutPrefix that also drops white space after the prefix,
// because many clients send "MAIL FROM: <a@b>".
func cutFold(s []byte, prefix string) ([]byte, bool) {
	if len(s) < len(prefix) || !strings.EqualFold(string(s[:len(prefix)]), prefix) {
		return s, false
	}
	return bytes.TrimLeft(s[len(prefix):], " \t"), true
}
