package edit

import (
	"cmp"
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// storing is a STORE command (RFC 9051 section 6.4.6).
type storing struct {
	set         wire.Set
	change      storage.FlagChange
	silent      bool
	conditional bool // UNCHANGEDSINCE was given (RFC 7162 section 3.1.3)
}

// StoreFlags answers STORE and UID STORE.
func (s *Editor) StoreFlags(c *command.Call) error {
	enabled := s.Enabled
	st, err := s.storeArguments(c)
	if err != nil {
		return err
	}
	numbers, err := s.View.Messages(st.set, c.UID)
	if err != nil {
		return err
	}
	if err := s.Writable(""); err != nil {
		return err
	}
	if st.change, err = permittedChange(s.View.Rights, st.change); err != nil || len(numbers) == 0 {
		return err
	}
	// Report other sessions' changes first, because this STORE would hide them.
	if err := s.Poll(false); err != nil {
		return err
	}

	ch := &change{call: c, key: st.key(c), write: s.writeFlags, respond: s.respondToStore, storing: st,
		uids: s.View.UIDRanges(s.Limit(c, numbers))}
	if s.Enabled != enabled || len(ch.uids) > maxRanges {
		return s.runAlone(ch)
	}
	return s.hold(ch, func(earlier *change) bool {
		return ch.overlaps(earlier) && (ch.key == earlier.key || s.Condstore() || !earlier.storing.commutes(st))
	})
}

// key returns the [change.key] of a STORE. A conditional one is merged with no other.
func (st storing) key(c *command.Call) any {
	if st.conditional {
		return c
	}

	return struct {
		op       storage.FlagOp
		flags    storage.Flags
		keywords string
	}{st.change.Op, st.change.Flags, strings.Join(st.change.Keywords, " ")}
}

// commutes reports whether a client without CONDSTORE cannot tell if a later STORE on the same message
// comes first. Keywords can exceed a limit, and teach the spam filter, so only one of the two may have any.
func (st storing) commutes(later storing) bool {
	a, b := st.change, later.change
	return st.silent && a.Op != storage.FlagsReplace && b.Op != storage.FlagsReplace && a.Flags&b.Flags == 0 &&
		(a.Keywords == nil || b.Keywords == nil)
}

// matchesNothing reports whether UNCHANGEDSINCE is below the modification sequence of every message.
func (st storing) matchesNothing() bool { return st.conditional && st.change.UnchangedSince == 0 }

func (s *Editor) writeFlags(group []*change) (err error) {
	st := group[0].storing
	st.change.UIDs = uidsOf(group)

	var stored storage.Stored
	if !st.matchesNothing() {
		stored, err = s.WriteFlags(st.change)
	}
	for _, ch := range group {
		ch.stored = &stored
	}
	return err
}

// noteAllStored tells the view of the STOREs among changes, in the order in which they were applied.
func (s *Editor) noteAllStored(changes []*change) {
	var all []*storage.Stored
	for _, ch := range changes {
		if ch.stored != nil && !slices.Contains(all, ch.stored) {
			all = append(all, ch.stored)
		}
	}

	slices.SortFunc(all, func(a, b *storage.Stored) int { return cmp.Compare(a.ModSeq, b.ModSeq) })
	for _, stored := range all {
		s.NoteStored(*stored)
	}
}

func (s *Editor) respondToStore(ch *change, _ bool) error {
	if ch.err != nil {
		return ch.err
	}
	c, st := ch.call, ch.storing

	numbers := s.View.Numbers(ch.uids)
	modified := ch.stored.Modified
	if st.matchesNothing() {
		modified = s.View.UIDsOf(numbers)
	}

	s.modifiedCode(c, modified)
	if st.silent && !s.Condstore() {
		return nil
	}
	return s.EachIn(s.Walk(c.Limit != ""), s.View, numbers, 0, func(n uint32, it *storage.Item) error {
		if _, failed := slices.BinarySearch(modified, it.UID); !failed {
			s.storeResponse(c, n, it, st.silent)
		}
		return s.W.Err()
	})
}

// modifiedCode sets the MODIFIED code for messages changed since UNCHANGEDSINCE (RFC 7162 section
// 3.1.3).
func (s *Editor) modifiedCode(c *command.Call, uids []uint32) {
	if len(uids) == 0 {
		return
	}
	c.Text = "Some messages were modified since UNCHANGEDSINCE"
	if !c.UID {
		uids = slices.Clone(uids)
		for i, uid := range uids {
			uids[i] = s.View.Sequence(uid)
		}
		uids = slices.DeleteFunc(uids, func(n uint32) bool { return n == 0 })
	}
	c.Code = string(wire.AppendRanges([]byte("MODIFIED "), wire.Compact(uids)))
}

func (s *Editor) storeArguments(c *command.Call) (storing, error) {
	var st storing
	c.SP()
	st.set = c.Set()
	c.SP()
	if c.Try('(') {
		if c.Word() != "UNCHANGEDSINCE" {
			c.Fail("Unknown STORE modifier")
		}
		c.SP()
		st.conditional, st.change.UnchangedSince = true, uint64(c.Number64())
		c.Expect(')')
		c.SP()
		if !s.Condstore() {
			s.Settle() // their responses have no MODSEQ
		}
		s.Enabled |= command.Condstore
	}
	switch word := c.Word(); word {
	case "FLAGS", "FLAGS.SILENT":
		st.change.Op, st.silent = storage.FlagsReplace, word != "FLAGS"
	case "+FLAGS", "+FLAGS.SILENT":
		st.change.Op, st.silent = storage.FlagsAdd, word != "+FLAGS"
	case "-FLAGS", "-FLAGS.SILENT":
		st.change.Op, st.silent = storage.FlagsRemove, word != "-FLAGS"
	default:
		c.Fail("Unknown STORE item")
	}
	c.SP()
	st.change.Flags, st.change.Keywords = splitFlags(c.StoreFlags())
	return st, c.End()
}

// storeResponse writes a message's FETCH response: its flags unless silent, and its modification
// sequence if CONDSTORE is enabled (RFC 7162 section 3.1.3).
func (s *Editor) storeResponse(c *command.Call, n uint32, it *storage.Item, silent bool) {
	s.KeywordsKnown(it.Keywords)
	s.FetchHead(n, it.UID)
	space := ""
	if (c.UID || s.Condstore()) && !s.ByUID() {
		s.W.Raw("UID ")
		s.W.Uint32(it.UID)
		space = " "
	}
	if !silent {
		s.W.Raw(space + "FLAGS ")
		s.Flags(it.UID, it.Flags, it.Keywords)
		space = " "
	}
	if s.Condstore() {
		s.W.Raw(space + "MODSEQ (")
		s.W.Number(int64(it.ModSeq))
		s.W.Byte(')')
	}
	s.W.Raw(")\r\n")
}

// permittedChange restricts a change to what r allows. It fails if nothing is left, or if replacing
// flags would affect some that r does not cover (RFC 4314 section 4).
func permittedChange(r storage.Rights, change storage.FlagChange) (storage.FlagChange, error) {
	if r.Has(acl.ReplaceFlags) {
		return change, nil
	}
	flags, keywords := acl.Permitted(r, change.Flags, change.Keywords)
	if change.Op == storage.FlagsReplace || flags == 0 && len(keywords) == 0 {
		return change, command.No("NOPERM", "You may not change these flags")
	}
	change.Flags, change.Keywords = flags, keywords
	return change, nil
}
