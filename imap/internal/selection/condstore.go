package selection

import (
	"slices"
	"strconv"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// CONDSTORE and QRESYNC (RFC 7162). Storage keeps the modification sequence of every message and of
// the most recent expunges, so a client is told exactly what it missed. A client that was away for
// longer is told all UIDs that are gone; the sequence match data of SELECT is parsed and ignored.
//
// Storage remembers 100,000 expunges per mailbox. The view's Known is the HIGHESTMODSEQ that is safe to
// report at any time; modseq is safe only after a poll that announced expunges, as in TellModSeq. STORE
// passes Known to storage, which returns the messages that others changed since then as News. They are
// reported even though this STORE changed them again.

// FetchHead begins the response about a message: FETCH, or UIDFETCH of RFC 9586.
func (s *Selection) FetchHead(n, uid uint32) {
	s.W.Raw("* ")
	if s.ByUID() {
		s.W.Uint32(uid)
		s.W.Raw(" UIDFETCH (")
		return
	}
	s.W.Uint32(n)
	s.W.Raw(" FETCH (")
}

// modSeq writes " MODSEQ (n)".
func (s *Selection) modSeq(n uint64) {
	s.W.Raw(" MODSEQ (")
	s.W.Number(int64(n))
	s.W.Byte(')')
}

// Vanished writes a VANISHED response, or nothing for no UIDs.
func (s *Selection) Vanished(uids []wire.Range, earlier bool) {
	if len(uids) == 0 {
		return
	}
	s.W.Raw("* VANISHED ")
	if earlier {
		s.W.Raw("(EARLIER) ")
	}
	s.W.Ranges(uids)
	s.W.CRLF()
}

// HighestModSeq returns the HIGHESTMODSEQ response code (RFC 7162 section 3.1.2.1). modseq must not
// exceed what the client has been told.
func HighestModSeq(modseq uint64) string { return "HIGHESTMODSEQ " + strconv.FormatUint(modseq, 10) }

// known holds the client's cached state from a QRESYNC parameter.
type known struct {
	given       bool
	uidValidity uint32
	modseq      uint64
	uids        wire.Set // the UIDs that the client knows; empty: all
}

// SelectParameters reads "(CONDSTORE)" and "(QRESYNC (…))" behind a mailbox name.
func (s *Selection) SelectParameters(c *command.Call) known {
	var k known
	if !c.Try(' ') {
		return k
	}
	c.List(func() {
		switch word := c.Word(); {
		case word == "CONDSTORE" && s.Can("CONDSTORE"):
			s.Enabled |= command.Condstore
		case word == "QRESYNC" && s.Qresync():
			k = qresyncParameter(c)
		case word == "QRESYNC":
			c.Fail("Enable QRESYNC first")
		default:
			c.Fail("Unknown SELECT parameter")
		}
	})
	return k
}

// qresyncParameter reads " (uidvalidity modseq [known-uids] [(sequence-match)])".
func qresyncParameter(c *command.Call) known {
	k := known{given: true}
	c.SP()
	c.Expect('(')
	k.uidValidity = c.NZNumber()
	c.SP()
	k.modseq = uint64(c.Number64())
	if c.Try(' ') && c.Peek() != '(' {
		k.uids = c.Set()
		c.Try(' ')
	}
	if c.Try('(') {
		numbers := c.Set()
		c.SP()
		uids := c.Set()
		c.Expect(')')
		if numbers.Saved || uids.Saved {
			c.Fail("Bad sequence match data")
		}
	}
	if k.uids.Saved {
		c.Fail("Bad set of known UIDs")
	}
	c.Expect(')')
	return k
}

// Resynchronise reports the changes since the client's cached state, after the responses to SELECT
// (RFC 7162 section 3.2.5). The next poll reports anything newer than the view.
func (s *Selection) Resynchronise(k known) error {
	v := s.View
	if !k.given || k.uidValidity != v.Mailbox.UIDValidity || k.modseq == v.modseq {
		return nil
	}
	ch, err := s.missedChanges(v, k.modseq)
	if err != nil {
		return err
	}
	within := everyUID
	if len(k.uids.Ranges) > 0 {
		within = k.uids.Resolve(v.Mailbox.UIDNext - 1)
	}
	s.Vanished(v.VanishedWithin(&ch, within), true)
	for i := range ch.Changed {
		s.flagsResponse(&ch.Changed[i])
	}
	return nil
}

// missedChanges is like [Selection.ChangesSince] for the client's cached state. One that is ahead of the mailbox is from
// a history that a rollback has lost.
func (s *Selection) missedChanges(v *View, modseq uint64) (storage.Changes, error) {
	if modseq < v.modseq {
		return s.ChangesSince(v, modseq)
	}

	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.AllChanges(ctx, v.Mailbox.ID)
}

// everyUID is all UIDs there can be.
var everyUID = []wire.Range{{Lo: 1, Hi: 1<<32 - 1}}

// ChangesSince reads what happened in a mailbox after a modification sequence.
func (s *Selection) ChangesSince(v *View, modseq uint64) (storage.Changes, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.ClientChanges(ctx, v.Mailbox.ID, modseq)
}

// VanishedWithin returns the UIDs in ranges to report as vanished. If the expunge records are
// incomplete, it returns all unused UIDs (RFC 7162 section 3.2.5.1).
func (v *View) VanishedWithin(ch *storage.Changes, ranges []wire.Range) []wire.Range {
	if ch.Forgotten {
		return v.missingWithin(ranges)
	}
	return wire.Compact(v.expungedWithin(ch.Expunged, ranges))
}

// missingWithin returns the UIDs in ascending ranges, below the next one, that no message of the view has.
func (v *View) missingWithin(ranges []wire.Range) (missing []wire.Range) {
	for _, r := range ranges {
		next, last := r.Lo, min(r.Hi, max(v.Mailbox.UIDNext-1, v.LastUID()))
		at, _ := slices.BinarySearch(v.UIDs, next)
		for ; at < len(v.UIDs) && v.UIDs[at] <= last; at++ {
			if v.UIDs[at] > next {
				missing = append(missing, wire.Range{Lo: next, Hi: v.UIDs[at] - 1})
			}
			next = v.UIDs[at] + 1
		}
		if next <= last {
			missing = append(missing, wire.Range{Lo: next, Hi: last})
		}
	}
	return missing
}

// expungedWithin returns those of the expunged UIDs that are in ranges and that the client does not
// still count among its messages.
func (v *View) expungedWithin(expunged []uint32, ranges []wire.Range) []uint32 {
	return slices.DeleteFunc(expunged, func(uid uint32) bool {
		return !command.Within(ranges, uid) || v.Sequence(uid) != 0
	})
}
