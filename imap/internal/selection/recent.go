package selection

import (
	"trivet/imap/internal/command"
	"trivet/imap/wire"
)

// claimRecent makes what is new in a mailbox that is being selected \Recent in this session and in
// no other.
func (s *Selection) claimRecent(v *View) {
	if s.Rev2() {
		return
	}
	id, next := v.Mailbox.ID, v.Mailbox.UIDNext
	first := s.claims.First(id, v.Mailbox.RecentUID)
	if first < next && !v.ReadOnly {
		first = s.claims.Select(id, next, s.unclaimed(id, first))
	}
	v.addRecent(first, next)
}

// arrivedRecent is like claimRecent, for messages that arrived after UID last.
func (s *Selection) arrivedRecent(last uint32) {
	if s.Rev2() {
		return
	}
	v := s.View
	id, next := v.Mailbox.ID, v.LastUID()+1
	unclaimed := s.unclaimed(id, last+1)
	if v.ReadOnly {
		v.addRecent(s.claims.First(id, unclaimed()), next)
		return
	}
	v.addRecent(s.claims.Take(id, next, unclaimed), next)
}

// unclaimed returns a function that reads the first UID, from first on, that no session has claimed
// in the state.
func (s *Selection) unclaimed(mailbox int64, first uint32) func() uint32 {
	return func() uint32 {
		ctx, cancel := s.Storage()
		defer cancel()
		if now, err := s.store.Select(ctx, mailbox); err == nil {
			return max(first, now.Mailbox.RecentUID)
		}
		return first
	}
}

// ClaimArrived claims the messages that arrived during the selection, when the client deselects or
// logs out.
func (s *Selection) ClaimArrived() {
	if s.View != nil {
		s.claims.ClaimArrivals(s.View.Mailbox.ID)
	}
}

// addRecent makes the messages from a UID up to the one before next \Recent.
func (v *View) addRecent(first, next uint32) {
	switch n := len(v.Recent); {
	case first >= next:
	case n > 0 && v.Recent[n-1].Hi+1 == first:
		v.Recent[n-1].Hi = next - 1
	default:
		v.Recent = append(v.Recent, wire.Range{Lo: first, Hi: next - 1})
	}
}

// recentCount returns the number of \Recent messages in the view.
func (v *View) recentCount() int { return command.Count(v.numbered(v.Recent)) }
