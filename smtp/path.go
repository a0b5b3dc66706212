package smtp

import (
	"cmp"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/envelope"
)

// loosePath matches the paths of printers and scripts: without angle brackets or with two pairs, with
// a name, with spaces, or with a final dot.
var loosePath = lazyregexp.New(`^(?:<[^<>@]*<([^<>\s]+?)\.?>\s*>|[^<>@]*<\s*([^<>\s]+?)\.?\s*>|([^<>\s]+?)\.?)( [^<]*(?:<>.*)?)?$`)

// parsePath parses the argument of MAIL or RCPT after its colon, and returns the parameters too. An
// address that is only a name gives a path without a domain. [envelope.ParsePath] drops a source
// route, so the result does not show whether there was one.
func parsePath(text string) (path envelope.Path, parameters string, ok bool) {
	if path, parameters, ok := envelope.ParsePath(text); ok {
		return path, parameters, true
	}

	match := loosePath.FindStringSubmatch(text)
	if match == nil {
		return path, "", false
	}
	address := cmp.Or(match[1:4]...)
	if strings.Contains(address, "@") {
		path, ok = envelope.ParseAddress(address)
	} else {
		path, ok = envelope.ParseAddress(address + "@" + noDomain)
		path.Domain = ""
	}
	return path, match[4], ok
}

// noDomain completes another server's sender that has no domain. It never exists (RFC 6761), so the
// sender cannot pass for a local one.
const noDomain = "unknown.invalid"

// qualify completes a sender such as <root>. A user sends as the account.
func (s *session) qualify(sender envelope.Path) envelope.Path {
	switch {
	case sender.IsNull() || sender.Domain != "":
	case s.isSubmission():
		sender, _ = envelope.ParseAddress(envelope.Quote(s.identity.Address)) // an account's address is valid
	default:
		sender.Domain = noDomain
	}
	return sender
}
