package recorded

import (
	"cmp"
	"net/netip"
	"regexp"
	"strings"

	"trivet/storage/message"
)

// Client is a client as a Received field names it.
type Client struct {
	IP   netip.Addr
	Helo string
}

var (
	// fromClause splits a Received field into the client's name, the comment after it, and the rest.
	// qmail has a comment with the HELO name in between.
	fromClause = regexp.MustCompile(`(?is)^from\s+([^\s()]+)\s+(?:\((?:HELO|EHLO) ([^()]*)\)\s+)?(?:\(([^()]*))?(.*)`)
	// eximClaims matches what the client has said of itself, at the end of that comment.
	eximClaims = regexp.MustCompile(`(?is)(?:^|\s)(?:helo=(\S*)|ident=).*`)
	literal    = regexp.MustCompile(`(?i)\[(?:IPv6:)?([\da-f.:]+)\](?::\d+)?(?: port=\d+)?$`)
	// remarks matches comments, which may quote the client.
	remarks   = regexp.MustCompile(`\((?:[^()]|\([^()]*\))*\)`)
	withLogin = regexp.MustCompile(`(?i)^\)?\s*by\s+\S+\s+with\s+(E|UTF8)SMTPS?A\s`)
)

// BeforeRelays returns the client from which gateways have got a message, given the header that
// the last of them has sent. It reports false if the message began at a relay, if a user has logged
// in there, or if a relay's field is not understood. It reads no field that the client could write.
func BeforeRelays(header []byte, trusted func(netip.Addr) bool) (Client, bool) {
	for field := range message.Fields(header) {
		if !field.Is("Received") {
			continue
		}

		client := parseClient(field.Value())
		onRelay := client.IP == netip.IPv6Loopback() || client.IP == netip.AddrFrom4([4]byte{127, 0, 0, 1})
		if !onRelay && !trusted(client.IP) { // a content filter hands mail back over loopback
			return client, client.IP.IsValid()
		}
	}
	return Client{}, false
}

// parseClient reads the forms of Postfix, Sendmail, Exim, qmail and Exchange. It returns no address
// for a client that has logged in.
func parseClient(received string) Client {
	clauses := fromClause.FindStringSubmatch(received)
	if clauses == nil || withLogin.MatchString(remarks.ReplaceAllString(clauses[4], "")) {
		return Client{}
	}
	name, helo, comment := clauses[1], clauses[2], clauses[3]

	if claims := eximClaims.FindStringSubmatch(comment); claims != nil {
		helo = claims[1]
		comment = strings.TrimSuffix(comment, claims[0])
	}
	comment = strings.TrimSpace(comment)
	if comment == "" || strings.HasPrefix(comment, "port=") { // Exim, for a client without a reverse name
		if !isEximForm(clauses[3], clauses[4]) {
			return Client{}
		}
		comment = name
	}

	if match := literal.FindStringSubmatch(comment); match != nil {
		comment = match[1]
	}
	ip, _ := netip.ParseAddr(comment) // the zero address stands for none
	return Client{ip.Unmap().WithZone(""), cmp.Or(helo, name)}
}

// isEximForm reports whether the comment and the rest of a field show that its first word is the true
// address. Other servers put the client's HELO name there, and Sendmail begins the comment with a
// user whom the client names.
func isEximForm(comment, rest string) bool {
	if comment == "" {
		return strings.HasPrefix(rest, "by ")
	}
	return !strings.Contains(comment, "@")
}
