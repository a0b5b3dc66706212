package recorded

import (
	"cmp"
	"net/netip"
	"regexp"
	"strings"

	"trivet/internal/base/lazyregexp"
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
	remarks = regexp.MustCompile(`\((?:[^()]|\([^()]*\))*\)`)
)

// googleHost matches what Google's inner servers call themselves. Under another name, a field of the
// same form may be that of an inbound hop which hides its client.
const googleHost = `mail-(\w+-)?[fx][\da-f]+\.\S+|\S+\.google\.com|10\.[\d.]+|2002:[\da-f:]+`

var (
	// submission matches the by clause, without comments, for a user who has logged in.
	submission = lazyregexp.New(`(?i)^\)?\s*by\s+\S+\s+with\s+((E|UTF8)SMTPS?A|mapi|HTTP\w*|JMAP|local)[\s;]`)
	// gmailAPI matches the field for a user of that interface.
	gmailAPI = lazyregexp.New(`^from \d+ named \S+ by gmailapi\.google\.com with HTTPREST`)
	// handOver matches the fields that programs write for a step within one system: those of Postfix,
	// Google, qmail, Sendmail, and of Exim and Dovecot.
	handOver = lazyregexp.New(`^(by \S+ \(Postfix(, from userid \d+)?\) id |by (` + googleHost + `) with SMTP id |` +
		`\(qmail \d+ invoked |by simscan |\(from [^\s()]+@localhost\) by |` +
		`from [\w.-]+ by \S+ (\(Dovecot\) )?with (local(-\w+)?|\w+-scanned|LMTP) )`)
	// exchangeHop captures the address of an Exchange server itself, and the rest of its field.
	exchangeHop = lazyregexp.New(`^from [^\s()]+ \([\da-f.:]+\) by \S+ \(([\da-f.:]+)\) with Microsoft SMTP Server(.*)`)
)

// hopKind says where the server that wrote a Received field got the message from.
type hopKind int

const (
	unreadable    hopKind = iota
	fromItself            // another part of the same system
	fromUser              // somebody who has logged in, or a machine in a private network
	fromNeighbour         // a public address beside the server's own: a part of it, or a stranger
	fromOutside
)

// classify reads a Received field whose white space is single spaces.
func classify(received string) (Client, hopKind) {
	client := parseClient(received)
	ip := client.IP

	byClause := received
	if clauses := fromClause.FindStringSubmatch(received); clauses != nil {
		byClause = clauses[4]
	}

	switch exchange := exchangeHop.FindStringSubmatch(received); {
	case !ip.IsValid() && handOver.MatchString(received):
		return client, fromItself
	case submission.MatchString(remarks.ReplaceAllString(byClause, "")), gmailAPI.MatchString(received):
		return client, fromUser
	case !ip.IsValid():
		return client, unreadable
	case isLocalhost(ip): // a content filter hands mail back
		return client, fromItself
	case exchange != nil:
		server, _ := netip.ParseAddr(exchange[1]) // the zero address is near no other
		return client, exchangeKind(ip, server, exchange[2])
	case isInternal(ip):
		return client, fromUser
	}
	return client, fromOutside
}

// exchangeKind tells the hops among Exchange servers from the inbound one. It goes by the addresses,
// because a client chooses its name.
//
// The servers of Microsoft 365, which have version 15.20, share a /25 that has no customer's machine. Their
// front ends note an inner hop with an address in their own /64, followed by the group "cafe".
func exchangeKind(client, server netip.Addr, rest string) hopKind {
	near := func(bits int) bool { return netip.PrefixFrom(server, bits).Contains(client) }
	frontEnd := strings.Contains(rest, " via Frontend Transport")
	online := client.Is6() && strings.Contains(rest, " id 15.20")
	octets := client.As16()

	switch {
	case client == server, !frontEnd && isInternal(client):
		return fromItself
	case online && !frontEnd && near(25), online && near(64) && octets[8] == 0xca && octets[9] == 0xfe:
		return fromItself
	case isInternal(client):
		return fromUser
	case client.Is4() && near(24), near(64):
		return fromNeighbour
	}
	return fromOutside
}

func isLocalhost(ip netip.Addr) bool {
	return ip == netip.IPv6Loopback() || ip == netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

func isInternal(ip netip.Addr) bool {
	return ip.IsPrivate() || ip.IsLinkLocalUnicast() || isLocalhost(ip)
}

// parseClient reads the forms of Postfix, Sendmail, Exim, qmail and Exchange. It returns no address
// for any other form.
func parseClient(received string) Client {
	clauses := fromClause.FindStringSubmatch(received)
	if clauses == nil {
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
