package queue

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// A remote recipient belongs to the domain of the address that forwards to it, or otherwise to the
// domain of the submitting account.

// forwards returns the remote recipients of a submitted message that a local address forwards to.
func (b dispatch) forwards() (all []outboundRecipient) {
	if b.Outbound != nil {
		for _, r := range b.Outbound.Recipients {
			if r.For != "" {
				all = append(all, r)
			}
		}
	}
	return all
}

// noteForwards records the forwarding domain of each forwarded recipient and emits [Sent].
func noteForwards(t *engine.Tx, b dispatch, trail, message int64) error {
	var lines []string
	targets := map[string][]string{}
	for _, r := range b.forwards() {
		line := r.Address + "\t" + ASCIILower(directory.DomainOf(r.For))
		if t.Level >= detailLevel {
			line += "\t" + r.For
		}
		lines = append(lines, line)
		targets[r.For] = append(targets[r.For], r.Address)
	}

	for _, address := range slices.Sorted(maps.Keys(targets)) {
		if err := engine.Emit(t, Sent{message, 0, address, targets[address], nil}); err != nil {
			return err
		}
	}

	if lines == nil {
		return nil
	}

	_, err := t.DB.Exec("UPDATE trail SET forwards = ? WHERE id = ?",
		strings.Join(lines, "\n"), trail)
	return err
}

// forwardLine is a line of trail.forwards.
type forwardLine struct {
	target, domain string
	by             string // the forwarding address; empty below detailLevel
}

func parseForward(line string) (f forwardLine) {
	f.target, line, _ = strings.Cut(line, "\t")
	f.domain, f.by, _ = strings.Cut(line, "\t")
	return f
}

// waitsForSpace reports whether the line is no forward, but a copy queued for a full mailbox.
func (f forwardLine) waitsForSpace() bool { return f.by == f.target }

// From ownerDomainLevel on, a queued recipient records the domain that it is sent for.
const ownerDomainLevel = 6

// owner returns the domain that forwards to r, or "" if r belongs to the submitter's domain.
func (r outboundRecipient) owner(t *engine.Tx, onFor string) string {
	if t.Level < ownerDomainLevel {
		return ""
	}
	return ASCIILower(directory.DomainOf(cmp.Or(r.For, onFor)))
}

// ofDomains is an SQL condition: recipient r of message m belongs to one of the given domains.
const ofDomains = `instr(' ' || ? || ' ', ' ' || ifnull(nullif(r.owner, ''),
	(SELECT d.name FROM account a JOIN domain d ON d.id = a.domain_id WHERE a.id = m.account_id))
	|| ' ')`

// scope lists the domains of the administrator who requests a trace.
type scope []string

// has reports whether an address is in one of the domains.
func (s scope) has(address string) bool {
	return strings.Contains(address, "@") &&
		slices.Contains(s, ASCIILower(directory.DomainOf(address)))
}

// narrow removes from trace rows the details that concern only other domains. If asked is an
// address outside the scope, it also drops the rows in which that address is no longer visible.
func (s scope) narrow(parts []TrailRow, asked string) (visible []TrailRow) {
	for _, p := range parts {
		own := s.has(cmp.Or(p.onFor, p.Via)) // Via ends with the submitter's address
		if !own {
			p.onFor = ""
		}

		p.visibleRecipients = s.recipients(p, own)
		p.Queued = keepLines(p.Queued, func(address string) bool { return p.visibleRecipients[address] })
		p.Delivered = keepLines(p.Delivered, s.has)
		named := strings.Split(ASCIILower(p.Sender+"\n"+p.origin+"\n"+p.Queued), "\n")

		found := !strings.Contains(asked, "@") || s.has(asked) || slices.Contains(named, asked)
		if found && (own || p.Delivered+p.Queued != "") {
			visible = append(visible, p)
		}
	}
	return visible
}

// recipients reports for each remote recipient of a trace row whether it belongs to the scope.
func (s scope) recipients(p TrailRow, own bool) map[string]bool {
	belongs := map[string]bool{}
	for address := range strings.SplitSeq(p.Queued, "\n") {
		belongs[address] = own
	}

	for line := range strings.SplitSeq(p.forwards, "\n") {
		f := parseForward(line)
		belongs[f.target] = slices.Contains(s, f.domain)
	}
	return belongs
}

func keepLines(text string, keep func(string) bool) string {
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"),
		func(line string) bool { return !keep(line) }), "\n")
}
