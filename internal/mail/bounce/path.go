package bounce

import (
	"strings"

	"trivet/internal/base/lazyregexp"
)

// maxLocal is the longest local part that every server must accept (RFC 5321 section 4.5.3.1.1).
const maxLocal = 64

// ReturnPath returns the subaddress of sender that names a trace, such as shop+b-TRACE@example.org. It
// returns sender if there can be none: the domain has no delimiter, or the local part would be too
// long or need quotes.
func ReturnPath(sender, delimiter, trace string) string {
	local, domain, _ := strings.Cut(sender, "@")
	local += delimiter + "b-" + trace
	if delimiter == "" || len(local) > maxLocal || strings.ContainsAny(local, `"()[],:;`) {
		return sender
	}
	return local + "@" + domain
}

var tagged = lazyregexp.New(`.b-([a-z2-7]{26})@`)

// TraceOf returns the trace that a [ReturnPath] names, or "".
func TraceOf(address string) string {
	if match := tagged.FindStringSubmatch(strings.ToLower(address)); match != nil {
		return match[1]
	}
	return ""
}
