package smtp

import (
	"strings"

	"trivet/spf"
	"trivet/storage"
)

// overflow says who is told if a posting waits in vain for room in a mailbox. The owner of a group
// hears about its members. A sender hears about the mailboxes that it named, if it is known to be
// the sender, and a user also about all in its own domain. The postmaster hears about the rest, so
// that no report goes to a forged address or shows an outsider who is behind an alias.
func (s *session) overflow(m *incomingMessage, post *posting) *storage.Overflow {
	o := &storage.Overflow{Always: s.handOver != nil, Notify: map[int64]storage.Notify{}}
	proven := s.submits() || m.found != nil && m.found.SPF.Result == spf.Pass
	switch {
	case post.ofGroup:
		for _, id := range post.accounts {
			o.Notify[id] = 0
		}
	case post.key == "" && proven:
		for _, r := range s.rcpts {
			for _, a := range r.to.Accounts {
				if s.mayHearOf(r, a) {
					o.Notify[a.ID] = r.notify
				}
			}
		}
	}
	return o
}

// mayHearOf reports whether the sender may learn that a recipient leads to an account.
func (s *session) mayHearOf(r recipient, a storage.Account) bool {
	return strings.EqualFold(a.Address, r.path.String()) ||
		s.submits() && domainOf(a.Address) == domainOf(s.who.Address)
}

func domainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }
