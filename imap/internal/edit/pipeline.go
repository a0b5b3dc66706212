package edit

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"trivet/imap/internal/command"
	"trivet/internal/base/concurrent"
	"trivet/storage"
)

// A STORE, MOVE or APPEND is held while more of the same command have arrived. Equal changes are then merged
// into one write, and different ones are written concurrently, so a pipeline waits for the log once. Only
// changes whose order cannot matter are held together (RFC 9051 section 5.5).
//
//   - STOREs of the same flags on different messages merge. One on the same message waits for the earlier
//     ones if the order could show.
//   - UID MOVEs to the same mailbox merge, and the new UIDs follow the order of the old. One of the same
//     message, or of "*", waits.
//   - APPENDs to the same mailbox merge. One to another mailbox, with CATENATE or with a synchronising
//     literal waits.

// Limits of the held changes.
const (
	maxHeld      = 64
	maxHeldBytes = 4 << 20
	maxRanges    = 64 // of one that is held with others
)

// ErrHeld says that a command is answered later, by [Editor.Settle].
var ErrHeld = errors.New("imap: the command is held")

// Finish sends the tagged response of a held command. last is false if others of its pipeline follow.
type Finish func(c *command.Call, err error, last bool)

// change is the write of one command.
type change struct {
	call *command.Call
	key  any // changes with equal keys can be merged
	// write stores this change together with the others of a group, and sets their results. Calls may overlap.
	write func(group []*change) error
	// respond sends the untagged responses, and returns the command's result.
	respond func(ch *change, last bool) error

	uids     []storage.Range      // of STORE and MOVE
	storing  storing              // of STORE
	messages []storage.NewMessage // of APPEND

	stored   *storage.Stored // shared by a group
	moved    storage.Copied
	appended []storage.Appended
	err      error
}

// Held returns the name of the held commands, or "" if there are none.
func (s *Editor) Held() string {
	if len(s.held) == 0 {
		return ""
	}
	return s.held[0].call.Name
}

// WriteTime returns how long the last write took.
func (s *Editor) WriteTime() time.Duration { return s.took }

// hold holds a change. It first settles the earlier ones if they are many, or if one must precede it.
func (s *Editor) hold(ch *change, precedes func(earlier *change) bool) error {
	bytes := ch.bytes()
	for _, earlier := range s.held {
		bytes += earlier.bytes()
	}
	if len(s.held) == maxHeld || bytes > maxHeldBytes || slices.ContainsFunc(s.held, precedes) {
		s.Settle()
	}

	s.held = append(s.held, ch)
	return ErrHeld
}

// runAlone writes a change at once, after the held ones.
func (s *Editor) runAlone(ch *change) error {
	s.Settle()
	s.writeAll([]*change{ch})
	return ch.respond(ch, true)
}

// Settle writes the held changes, and answers their commands in order.
func (s *Editor) Settle() {
	held := s.held
	if held == nil {
		return
	}
	s.held = nil

	s.writeAll(held)
	for i, ch := range held {
		last := i == len(held)-1
		s.finish(ch.call, ch.respond(ch, last), last)
	}
}

func (s *Editor) writeAll(changes []*change) {
	began := time.Now()
	concurrent.Each(groupByKey(changes), writeGroup)
	s.took = time.Since(began)
	s.noteAllStored(changes)
}

func groupByKey(changes []*change) (groups [][]*change) {
	for _, ch := range changes {
		i := slices.IndexFunc(groups, func(group []*change) bool { return group[0].key == ch.key })
		if i < 0 {
			groups = append(groups, []*change{ch})
		} else {
			groups[i] = append(groups[i], ch)
		}
	}
	return groups
}

// writeGroup writes changes as one. If that is refused, it writes them one by one, so that only the commands
// at fault fail.
//
// A write whose outcome is unknown is not repeated: all its commands get that error.
func writeGroup(group []*change) {
	err := group[0].write(group)

	for i, ch := range group {
		ch.err = err
		if len(group) > 1 && isRefusal(err) {
			ch.err = ch.write(group[i : i+1])
		}
	}
}

// isRefusal reports whether a write has certainly stored nothing, and a smaller one might succeed.
func isRefusal(err error) bool {
	switch storage.KindOf(err) {
	case storage.KindOverQuota, storage.KindTooLarge, storage.KindInvalid, storage.KindDenied, storage.KindLimited:
		return true
	}
	return false
}

func (ch *change) bytes() (sum int64) {
	for _, m := range ch.messages {
		sum += m.Content.Size()
	}
	return sum
}

// overlaps reports whether two changes name the same message.
func (ch *change) overlaps(other *change) bool {
	for _, a := range ch.uids {
		if slices.ContainsFunc(other.uids, func(b storage.Range) bool { return a.First <= b.Last && b.First <= a.Last }) {
			return true
		}
	}
	return false
}

// uidsOf returns the UIDs of a group's changes, which do not overlap, in ascending order.
func uidsOf(group []*change) (uids []storage.Range) {
	for _, ch := range group {
		uids = append(uids, ch.uids...)
	}

	slices.SortFunc(uids, func(a, b storage.Range) int { return cmp.Compare(a.First, b.First) })
	return uids
}
