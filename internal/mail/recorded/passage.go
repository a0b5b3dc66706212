package recorded

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"trivet/storage/message"
	"trivet/storage/queue"
)

// Gateways answers an SMTP server's questions about the gateways, and takes its reports.
type Gateways interface {
	// List returns all gateways.
	List(ctx context.Context) ([]queue.Gateway, error)
	// Hosts reports whether a domain belongs to the organization of a hosted domain.
	Hosts(ctx context.Context, domain string) bool
	// NoteUnknown records that the client of a gateway's message could not be found.
	NoteUnknown(gateway netip.Addr, why string)
}

// Passage says how a message came through gateways.
type Passage struct {
	// Client handed the message to the gateways, or is the gateway at which the message began.
	Client
	// Unknown, if set, says why the client cannot be found. Client then proves nothing.
	Unknown string
	// Provider is set if one of the gateways also serves other tenants.
	Provider bool
	// Proven is the domain that has passed DMARC at the inbound hop, if its results are believed.
	Proven string
}

// Follow reads the header that a gateway, the peer, has sent, down to the inbound hop.
func Follow(header []byte, peer Client, gateways []queue.Gateway) Passage {
	w := walk{gateways: gateways}
	w.Client = peer
	w.enter(peer)

	fields := slices.Collect(message.Fields(header))
	start := 0 // of the fields since the last hop
	for i, field := range fields {
		if !field.Is("Received") {
			continue
		}

		received := strings.Join(strings.Fields(field.Value()), " ")
		if w.step(classify(received)) {
			start = i + 1
			continue
		}

		if w.Unknown == "" && w.writer.Results != "" {
			w.Proven = w.provenBy(w.inboundFields(fields[start:i], received, fields[i+1:]))
		}
		return w.Passage
	}

	if start == 0 {
		w.Unknown = "the gateway added no Received field"
	}
	return w.Passage
}

// walk follows Received fields from the top.
type walk struct {
	Passage
	gateways []queue.Gateway
	writer   queue.Gateway // of the next field
	// user is set once a user or a private machine has written the remaining fields. They can then
	// only show that the message did not begin there.
	user string
}

// step takes one hop, and reports whether the next field is to be read.
func (w *walk) step(client Client, kind hopKind) bool {
	switch {
	case kind == fromItself, w.user != "" && kind == fromUser:
		return true
	case w.user != "":
		w.Unknown = "the message was passed on by " + w.user + ", which is no gateway"
	case kind == fromUser && (!isInternal(client.IP) || isLocalhost(client.IP)):
		w.user = "a user's program"
		return true
	case w.enter(client):
		return true
	case kind == fromUser:
		w.user = client.IP.String()
		return true
	case kind == fromNeighbour:
		w.Unknown = client.IP.String() + " may be a part of the gateway"
	case kind == unreadable:
		w.Unknown = "a Received field of the gateway names no client in a known form"
	default:
		w.Client = client
	}
	return false
}

// enter moves on to a client if that is a gateway.
func (w *walk) enter(client Client) (found bool) {
	for _, g := range w.gateways {
		if !slices.ContainsFunc(g.Networks, func(network netip.Prefix) bool { return network.Contains(client.IP) }) {
			continue
		}

		if !found || g.Results != "" {
			w.writer = g
		}
		w.Provider = w.Provider || g.IsProvider()
		found = true
	}

	if found && !isInternal(client.IP) {
		w.Client = client
	}
	return found
}

// The names of the providers whose Authentication-Results need rules of their own.
const (
	googleResults    = "mx.google.com"
	microsoftResults = "mx.microsoft.com"
)

// inboundFields returns the fields that the inbound hop wrote beside its Received field. Those below
// it may be the sender's, except at Google, which always puts two of its own there.
func (w *walk) inboundFields(above []message.Field, received string, below []message.Field) []message.Field {
	if w.writer.Results != googleResults {
		return above
	}

	_, byClause, _ := strings.Cut(received, ") by ")
	if strings.HasPrefix(byClause, googleResults+" ") && len(below) >= 2 && below[0].Is("Received-SPF") {
		return below[:2]
	}
	return nil
}

// provenBy returns the domain for which the gateway's results among fields say that DMARC has passed.
func (w *walk) provenBy(fields []message.Field) string {
	var verdicts []clause
	for _, field := range fields {
		if !field.Is("Authentication-Results") {
			continue
		}

		clauses := splitClauses(field.Value())
		if len(clauses) == 0 || len(clauses) == maxClauses || w.verifierOf(clauses[0]) != w.writer.Results {
			continue
		}
		for _, c := range clauses {
			if method, _ := c.head(); method == "dmarc" {
				verdicts = append(verdicts, c)
			}
		}
	}

	if len(verdicts) != 1 { // a second may be the sender's text, which the gateway has quoted badly
		return ""
	}
	if _, result := verdicts[0].head(); result != "pass" {
		return ""
	}
	return verdicts[0].property("header.from")
}

// verifierOf returns the name of the server whose results begin with a clause. Microsoft's servers leave
// their name out, and name the client.
func (w *walk) verifierOf(first clause) string {
	name, result := first.head()
	if result != "" && first.comment == "sender ip is "+w.IP.String() {
		return microsoftResults
	}
	return name
}
