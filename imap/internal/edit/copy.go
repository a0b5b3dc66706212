package edit

import (
	"context"
	"slices"
	"strconv"

	"trivet/imap/internal/command"
	"trivet/imap/internal/folder"
	"trivet/imap/wire"
	"trivet/internal/mail/acl"
	"trivet/internal/mail/guest"
	"trivet/storage"
)

// transfer is storage's Copy or Move.
type transfer func(ctx context.Context, src int64, uids []storage.Range, dst int64) (storage.Copied, error)

// Copy answers COPY and UID COPY (RFC 9051 section 6.4.7). All messages are copied or none is.
func (s *Editor) Copy(c *command.Call) error {
	uids, dst, err := s.transferArguments(c, false)
	if err != nil || len(uids) == 0 {
		return err
	}
	if c.Limit != "" {
		return command.No(c.Limit, "Too many messages to copy; select fewer")
	}

	done, err := s.transfer(s.store.Copy, uids, dst)
	s.View.Dirty = true
	if err == nil && len(done.Source) > 0 {
		c.Code = copyUID(done)
	}
	return command.TryCreate(err)
}

// transferArguments parses and checks the arguments of COPY or MOVE.
func (s *Editor) transferArguments(c *command.Call, move bool) (uids []storage.Range, dst folder.Mailbox, err error) {
	c.SP()
	set := c.Set()
	c.SP()
	name := c.Mailbox(s.UTF8())
	if err := c.End(); err != nil {
		return nil, dst, err
	}

	// What these commands mean depends on the messages that earlier ones leave.
	hasStar := slices.ContainsFunc(set.Ranges, func(r wire.Range) bool { return r.Lo == wire.Star || r.Hi == wire.Star })
	if !c.UID || hasStar {
		s.Settle()
	}

	numbers, err := s.View.Messages(set, c.UID)
	if err == nil && s.Held() != "" && s.OverLimit(command.Count(numbers)) {
		s.Settle()
		numbers, err = s.View.Messages(set, c.UID)
	}
	if err == nil && move {
		err = s.Writable(acl.Remove)
	}
	if err != nil {
		return nil, dst, err
	}

	dst, err = s.folders.Lookup(name, acl.Add)
	if err != nil {
		return nil, dst, command.TryCreate(err)
	}
	return s.View.UIDRanges(s.Limit(c, numbers)), dst, nil
}

// transfer calls do, which skips messages that were expunged without the client's knowledge (RFC 2180
// section 4.4).
func (s *Editor) transfer(do transfer, uids []storage.Range, dst folder.Mailbox) (storage.Copied, error) {
	ctx, cancel := s.Storage()
	defer cancel()

	return do(guest.With(ctx, s.Who.AccountID, dst.AccountID), s.View.Mailbox.ID, uids, dst.ID)
}

// copyUID returns the COPYUID response code (RFC 4315). Both UID lists ascend, so they correspond.
func copyUID(done storage.Copied) string {
	b := append([]byte("COPYUID "), strconv.FormatUint(uint64(done.UIDValidity), 10)...)
	b = append(b, ' ')
	b = wire.AppendRanges(b, wire.Compact(done.Source))
	b = append(b, ' ')
	return string(wire.AppendRanges(b, wire.Compact(done.Dest)))
}

// Move answers MOVE and UID MOVE (RFC 9051 section 6.4.8, RFC 6851). Repeating a completed MOVE
// succeeds and moves nothing.
func (s *Editor) Move(c *command.Call) error {
	uids, dst, err := s.transferArguments(c, true)
	if err != nil || len(uids) == 0 {
		return err
	}

	ch := &change{call: c, key: dst.ID, uids: uids, respond: s.respondToMove}
	ch.write = func(group []*change) error { return s.writeMoves(dst, group) }
	if s.IsSelected(dst.ID) || len(uids) > maxRanges {
		return s.runAlone(ch)
	}

	// A move to another account uses its quota, which goes to the earlier message.
	charged := dst.AccountID != s.View.Mailbox.AccountID
	return s.hold(ch, func(earlier *change) bool { return ch.overlaps(earlier) || charged && earlier.key != ch.key })
}

func (s *Editor) writeMoves(dst folder.Mailbox, group []*change) error {
	done, err := s.transfer(s.store.Move, uidsOf(group), dst)
	if err != nil {
		return err
	}

	for _, ch := range group {
		ch.moved = partOf(done, ch.uids)
	}
	return nil
}

// partOf returns the part of a result that concerns some ascending source UIDs.
func partOf(done storage.Copied, uids []storage.Range) storage.Copied {
	part := storage.Copied{UIDValidity: done.UIDValidity}
	for _, r := range uids {
		first, _ := slices.BinarySearch(done.Source, r.First)
		for i := first; i < len(done.Source) && done.Source[i] <= r.Last; i++ {
			part.Source = append(part.Source, done.Source[i])
			part.Dest = append(part.Dest, done.Dest[i])
		}
	}
	return part
}

func (s *Editor) respondToMove(ch *change, last bool) error {
	s.View.Dirty = true
	if ch.err != nil || len(ch.moved.Source) == 0 {
		return command.TryCreate(ch.err)
	}

	// Untagged and ahead of the EXPUNGE responses (RFC 6851 section 4.3).
	text := "Moved"
	if ch.call.Limit != "" {
		text = "Some messages were not moved"
	}
	s.Untagged("OK", copyUID(ch.moved), text)

	if !last {
		return s.TellExpunged(ch.call, ch.moved.Source)
	}
	return s.TellModSeq(ch.call)
}
