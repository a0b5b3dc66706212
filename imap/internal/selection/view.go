package selection

import (
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// View is the selected mailbox as the client knows it.
type View struct {
	Mailbox      storage.Mailbox // the mailbox as it was when selected
	name         string          // the mailbox name as the client sees it
	Rights       storage.Rights  // the user's rights on the mailbox
	ReadOnly     bool            // EXAMINE, or no right to change anything
	UIDs         []uint32        // UIDs[n-1] has sequence number n; shared, so only appended to
	gone         []uint32        // ascending UIDs that are expunged but not yet reported to the client
	modseq       uint64          // changes up to this modification sequence are in UIDs or gone, or were reported
	Known        uint64          // changes up to this modification sequence, including expunges, were reported
	Watch        *storage.Watch
	Dirty        bool            // this session changed the mailbox since the last poll
	told         []uint64        // modification sequences of the client's own changes, which need no report
	news         []uint32        // UIDs among those changes that another session changed too
	Recent       []wire.Range    // UIDs that are \Recent, ascending; not with IMAP4rev2
	Saved        []wire.Range    // UIDs of the last SEARCH with SAVE (RFC 5182)
	keywords     map[string]bool // keywords already announced in a FLAGS response
	lastKeywords string          // keywords of the previous message, which most messages repeat
}

// LastUID returns the largest UID in the view, or 0.
func (v *View) LastUID() uint32 {
	if len(v.UIDs) == 0 {
		return 0
	}
	return v.UIDs[len(v.UIDs)-1]
}

// isTold reports whether the client already knows of a change because it caused it.
func (v *View) isTold(c *storage.Change) bool {
	return slices.Contains(v.told, c.ModSeq) && !slices.Contains(v.news, c.UID)
}

// Sequence returns the sequence number of a UID, or 0.
func (v *View) Sequence(uid uint32) uint32 {
	if i, ok := slices.BinarySearch(v.UIDs, uid); ok {
		return uint32(i + 1)
	}
	return 0
}

// sequenceNear is like Sequence with a guess, which is right when messages are looked at in order.
func (v *View) sequenceNear(uid, guess uint32) uint32 {
	if i := int(guess) - 1; i >= 0 && i < len(v.UIDs) && v.UIDs[i] == uid {
		return guess
	}
	return v.Sequence(uid)
}

// Messages resolves a set into ascending ranges of sequence numbers. It ignores unused UIDs (RFC
// 9051 section 6.4.9) but fails on an invalid sequence number.
func (v *View) Messages(set wire.Set, uid bool) ([]wire.Range, error) {
	switch {
	case set.Saved:
		return v.numbered(v.Saved), nil
	case uid:
		return v.numbered(set.Resolve(v.LastUID())), nil
	}
	count := uint32(len(v.UIDs))
	for _, r := range set.Ranges {
		if r.Lo != wire.Star && r.Hi != wire.Star && max(r.Lo, r.Hi) > count {
			return nil, command.Bad("No message has that number")
		}
	}
	ranges := set.Resolve(count)
	if n := len(ranges); n > 0 {
		ranges[n-1].Hi = min(ranges[n-1].Hi, count) // clamp a range such as "9:*" in a mailbox of five messages
	}
	return ranges, nil
}

// UIDsNumbered returns the UIDs that a search means by sequence numbers. Those of no message match
// nothing.
func (v *View) UIDsNumbered(set wire.Set) (uids []wire.Range) {
	last := uint32(len(v.UIDs))
	for _, r := range set.Resolve(last) {
		if r.Lo <= last {
			uids = append(uids, wire.Range{Lo: v.UIDs[r.Lo-1], Hi: v.UIDs[min(r.Hi, last)-1]})
		}
	}
	return uids
}

// numbered turns ascending ranges of UIDs into ranges of sequence numbers.
func (v *View) numbered(uids []wire.Range) []wire.Range {
	out := make([]wire.Range, 0, len(uids))
	for _, r := range uids {
		lo, _ := slices.BinarySearch(v.UIDs, r.Lo)
		hi, found := slices.BinarySearch(v.UIDs, r.Hi)
		if found {
			hi++
		}
		if lo < hi {
			out = append(out, wire.Range{Lo: uint32(lo + 1), Hi: uint32(hi)})
		}
	}
	return out
}

// UIDRanges converts ranges of sequence numbers to ranges of UIDs. These cover only messages that
// the client knows: UIDs only grow, so no new message can appear inside a range.
func (v *View) UIDRanges(numbers []wire.Range) []storage.Range {
	out := make([]storage.Range, len(numbers))
	for i, r := range numbers {
		out[i] = storage.Range{First: v.UIDs[r.Lo-1], Last: v.UIDs[r.Hi-1]}
	}
	return out
}

// Numbers is the inverse of UIDRanges.
func (v *View) Numbers(uids []storage.Range) []wire.Range {
	ranges := make([]wire.Range, len(uids))
	for i, r := range uids {
		ranges[i] = wire.Range{Lo: r.First, Hi: r.Last}
	}
	return v.numbered(ranges)
}

// UIDsOf lists the UIDs of ranges of sequence numbers.
func (v *View) UIDsOf(numbers []wire.Range) []uint32 {
	var uids []uint32
	for _, r := range numbers {
		uids = append(uids, v.UIDs[r.Lo-1:r.Hi]...)
	}
	return uids
}
