package submit

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/message"
)

// passedOnField is the field that records a hand-over to the server that shares a domain, so that a loop
// can be detected. Delivered-To would make that server see one.
const passedOnField = "X-Trivet-Passed-On"

// maxHandOvers is how often a message may go to such a server, whoever its recipients are.
const maxHandOvers = 3

// acceptShared decides on another server's recipient who leads to a server that shares a domain. If
// nobody else gets the message, that server is asked now, so that no bounce is needed later. It sets
// r.toShared if the address itself goes to that server, and takes it out of the forwards in r.Target.
func (t *Transaction) acceptShared(ctx context.Context, r *Recipient) error {
	to := &r.Target
	if hasRouting(to.Shared) {
		return errNoRelay
	}

	if ask := t.service.cfg.AskShared; ask != nil && len(to.Accounts)+len(to.Groups) == 0 && len(to.Remote) < 2 {
		client := t.source.IP
		if to.Local { // an alias or forward here may well lead back to the client
			client = netip.Addr{}
		}

		if refusal := ask(ctx, to.Shared, client); refusal != nil {
			return withoutWords(refusal)
		}
	}

	isItself := func(address string) bool { return strings.EqualFold(address, r.Path.Unquoted()) }
	r.toShared = !to.Local || slices.ContainsFunc(to.Remote, isItself)
	to.Remote = slices.DeleteFunc(slices.Clone(to.Remote), isItself)
	return nil
}

// withoutWords keeps only the codes of another server's refusal, whose text may name the target of an alias.
func withoutWords(refusal *Error) error {
	code, subject, detail := refusal.Code, refusal.Enhanced[1], refusal.Enhanced[2]
	switch {
	case code == 421: // which would announce the end of this session
		return errTemporary
	case refusal.Status() == "5.1.1", code == 550 && refusal.Enhanced == [3]int{}:
		return errNoUser
	case refusal.Temporary():
		return refuse(code, subject, detail, "The recipient's server cannot take mail for this address now")
	}
	return refuse(code, subject, detail, "The recipient's server refuses mail for this address")
}

// hasRouting reports whether an address names a further host, as in a%b@c, b!a@c or "a@b"@c. A server
// that trusts this one would relay there.
func hasRouting(address string) bool {
	return strings.ContainsAny(address, "%!") || strings.Count(address, "@") > 1
}

// toShared returns the copy for the recipients on a server that shares their domain. It keeps its sender.
func (r *router) toShared(recipients []Recipient) messageCopy {
	c := messageCopy{key: "shared", sender: r.from}
	for _, to := range recipients {
		if to.toShared {
			c.external = append(c.external, storage.OutboundRecipient{Address: to.Path.String()})
		}
	}
	if c.isEmpty() {
		return c
	}

	earlier := message.AllHeaders(r.message.header, passedOnField)
	if len(earlier) >= maxHandOvers || len(c.external) == 1 && slices.Contains(earlier, c.external[0].Address) {
		return c.refused(errLoop)
	}

	mark := "several recipients" // who must not learn of each other
	if len(c.external) == 1 {
		mark = c.external[0].Address
	}
	c.fields = []byte(passedOnField + ": " + mark + crlf)
	return c
}
