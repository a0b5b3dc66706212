package edit

import (
	"slices"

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
	numbers = s.Limit(c, numbers)
	st.change.UIDs = s.View.UIDRanges(numbers)
	var modified []uint32
	if st.conditional && st.change.UnchangedSince == 0 {
		modified = s.View.UIDsOf(numbers) // no message has such a low modification sequence
	} else if modified, err = s.ChangeFlags(st.change); err != nil {
		return err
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
