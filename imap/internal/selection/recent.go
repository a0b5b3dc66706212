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
	first, next := s.claims.First(v.Mailbox.ID, v.Mailbox.RecentUID), v.Mailbox.UIDNext
	if first >= next {
		return
	}
	if !v.ReadOnly {
		if claimed, err := s.claims.Claim(v.Mailbox.ID, next); err == nil {
			first = max(first, claimed)
		}
	}
	v.addRecent(first, next)
}

// arrivedRecent is claimRecent for what arrived behind the UID that was the last one.
func (s *Selection) arrivedRecent(last uint32) {
	v := s.View
	if s.Rev2() {
		return
	}
	ctx, cancel := s.Storage()
	defer cancel()
	first, next := last+1, v.LastUID()+1
	// Sessions on other nodes may have been told.
	if now, err := s.store.Select(ctx, v.Mailbox.ID); err == nil {
		first = max(first, now.Mailbox.RecentUID)
	}
	if v.ReadOnly {
		v.addRecent(s.claims.First(v.Mailbox.ID, first), next)
		return
	}
	first, fresh := s.claims.Take(v.Mailbox.ID, first, next)
	v.addRecent(first, next)
	if fresh {
		s.claims.ClaimSoon(v.Mailbox.ID)
	}
}

// ClaimArrived claims what arrived while the mailbox was selected, when the client leaves it in
// order.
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

// recentCount is how many messages of the view are \Recent.
func (v *View) recentCount() int { return command.Count(v.numbered(v.Recent)) }
