package selection

import (
	"errors"
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// stale reports whether storage may know more than the view.
func (v *View) stale() bool {
	select {
	case <-v.Watch.C:
		v.Dirty = true
	default:
	}
	return v.Dirty
}

// Poll reports changes in the selected mailbox. If expunge is false, it defers EXPUNGE responses so
// that sequence numbers stay valid.
func (s *Selection) Poll(expunge bool) error {
	v := s.View
	var changed []storage.Change
	arrived := false
	before := v.LastUID()
	if v.stale() {
		ctx, cancel := s.Storage()
		defer cancel()
		ch, err := s.store.Changes(ctx, v.Mailbox.ID, v.modseq)
		if err != nil {
			return s.pollFailed(err)
		}
		if ch.Forgotten {
			if ch.Expunged, err = s.missing(); err != nil {
				return s.pollFailed(err)
			}
		}
		v.Dirty = false
		v.modseq = max(v.modseq, ch.ModSeq)
		all := uidsChanged(ch.Changed) // taken first: merge keeps only the changes to report
		changed, arrived = v.merge(ch)
		v.told, v.news = v.told[:0], v.news[:0]
		s.observer.Changed(all, ch.Expunged)
	}
	if expunge {
		s.expungeResponses(v.gone)
	}
	if arrived {
		s.arrivedRecent(before)
		s.exists()
	}
	err := s.observer.Announced(before)
	for i := range changed {
		s.flagsResponse(&changed[i])
	}
	if len(v.gone) == 0 {
		v.Known = v.modseq
	}
	return err
}

// missing lists the UIDs of the view that the mailbox does not have any more.
func (s *Selection) missing() ([]uint32, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	got, err := s.store.Select(ctx, s.View.Mailbox.ID)
	return without(s.View.UIDs, got.UIDs), err
}

func uidsChanged(changes []storage.Change) []uint32 {
	uids := make([]uint32, len(changes))
	for i := range changes {
		uids[i] = changes[i].UID
	}
	return uids
}

// merge applies changes to the view and returns those to messages that the client already knows.
func (v *View) merge(ch storage.Changes) (changed []storage.Change, arrived bool) {
	for _, uid := range ch.Expunged {
		if v.Sequence(uid) == 0 {
			continue
		}
		if i, known := slices.BinarySearch(v.gone, uid); !known {
			v.gone = slices.Insert(v.gone, i, uid)
		}
	}
	last := v.LastUID()
	changed = ch.Changed[:0]
	for _, c := range ch.Changed {
		switch {
		case c.UID > last:
			v.UIDs = append(v.UIDs, c.UID)
			arrived = true
		case !v.isTold(&c):
			changed = append(changed, c)
		}
	}
	return changed, arrived
}

// pollFailed handles a poll error. If the mailbox was deleted, it ends the session, the only way to
// tell the client (RFC 2180 section 3.3). Other errors are left for the next poll.
func (s *Selection) pollFailed(err error) error {
	if storage.KindOf(err) == storage.KindNotFound {
		s.Bye("", "The selected mailbox was deleted")
		return nil
	}
	s.View.Dirty = true
	var e *storage.Error
	if errors.As(err, &e) {
		s.Log.Warn("imap poll", "error", err)
		return nil
	}
	return err
}

// expungeResponses announces some messages that are gone, from the last to the first, so that each
// number is right whatever came before it.
func (s *Selection) expungeResponses(gone []uint32) {
	v := s.View
	if len(gone) == 0 {
		return
	}
	if s.Vanishes() {
		s.Vanished(wire.Compact(gone), false)
	}
	for i := len(gone) - 1; i >= 0 && !s.Vanishes(); i-- {
		s.W.Raw("* ")
		s.W.Uint32(v.Sequence(gone[i]))
		s.W.Raw(" EXPUNGE\r\n")
	}

	v.UIDs = without(v.UIDs, gone)
	v.gone = append([]uint32(nil), without(v.gone, gone)...) // frees the memory of a large expunge
}

// TellExpunged is like [Selection.TellModSeq], but announces only the expunges among the ascending uids.
func (s *Selection) TellExpunged(c *command.Call, uids []uint32) error {
	if err := s.Poll(false); err != nil {
		return err
	}

	others := without(s.View.gone, uids)
	s.expungeResponses(without(s.View.gone, others))
	if s.Condstore() {
		c.Code = HighestModSeq(s.View.Known)
	}
	return nil
}

// without returns the ascending uids minus the ascending gone. It allocates a new slice because
// other sessions share uids.
func without(uids, gone []uint32) []uint32 {
	left := make([]uint32, 0, len(uids))
	for _, uid := range uids {
		for len(gone) > 0 && gone[0] < uid {
			gone = gone[1:]
		}
		if len(gone) == 0 || gone[0] != uid {
			left = append(left, uid)
		}
	}
	return left
}

// exists announces the number of messages (RFC 9051 section 7.4.1).
func (s *Selection) exists() {
	s.W.Raw("* ")
	s.W.Number(int64(len(s.View.UIDs)))
	s.W.Raw(" EXISTS\r\n")
	if !s.Rev2() { // dropped by RFC 9051, appendix E, item 8
		s.W.Raw("* ")
		s.W.Number(int64(s.View.recentCount()))
		s.W.Raw(" RECENT\r\n")
	}
}

// TellModSeq announces what was expunged, and then the modification sequence that the client is at,
// in the tagged response (RFC 7162 section 3.2.7).
func (s *Selection) TellModSeq(c *command.Call) error {
	if !s.Condstore() {
		return nil
	}
	err := s.Poll(true)
	if err == nil && s.View != nil {
		c.Code = HighestModSeq(s.View.modseq)
	}
	return err
}
