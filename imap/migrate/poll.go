package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapclient"
)

// UIDs opens a mailbox, sets its Validity, and returns its UIDs in ascending order. For a caller
// that polls, this is much cheaper than Load.
func (s *IMAP) UIDs(ctx context.Context, box *Mailbox) (uids []uint32, _ error) {
	if exists, err := s.examine(ctx, box); err != nil || exists == 0 {
		return nil, err
	}
	found, err := s.client.UIDSearch(&imap.SearchCriteria{}, nil).Wait()
	if err != nil {
		return nil, s.explain(err)
	}
	set, _ := found.All.(imap.UIDSet)
	for _, r := range set {
		for uid := r.Start; uid != 0 && uid <= r.Stop; uid++ {
			if uids = append(uids, uint32(uid)); len(uids) > s.Most {
				return nil, ErrTooMuch
			}
		}
	}
	slices.Sort(uids)
	return slices.Compact(uids), nil
}

// Message returns a message of the open mailbox. Its Open fails if the server cannot send it or it
// has more than largest bytes; an error from Message itself ends the session.
func (s *IMAP) Message(ctx context.Context, box *Mailbox, uid uint32, largest int64) (Message, error) {
	m := Message{Key: fmt.Sprint(uid), Open: s.opener(uid)}
	options := &imap.FetchOptions{UID: true, InternalDate: true, RFC822Size: true}
	f := s.newFetching(box, options, func(data *imapclient.FetchMessageBuffer) (uint32, error) {
		if uint32(data.UID) == uid { // it may also be an unsolicited change of flags
			m.Size, m.Date = max(m.Size, data.RFC822Size), cmp.Or(data.InternalDate, m.Date)
		}
		return uint32(data.UID), nil
	})
	f.set = func([]uint32) (imap.NumSet, int64) { return imap.UIDSetNum(imap.UID(uid)), sourceTalk }
	if err := f.each(ctx, []uint32{uid}); err != nil {
		return m, err
	}
	if err := cmp.Or(f.failures[uid], checkSize(m.Size, largest)); err != nil {
		s.bodies, s.failures = nil, map[uint32]error{uid: err}
		return m, nil
	}
	// Exchange only estimates sizes, so allow the largest.
	return m, s.Prefetch(ctx, box, []Message{{Key: m.Key, Size: largest}})
}

// Delete expunges exactly the given messages, if the mailbox still has its Validity. Without UIDs,
// it checks that the server allows that. At Gmail it moves them to Trash.
func (s *IMAP) Delete(box *Mailbox, uids []uint32) error {
	s.conn.grant(sourceTalk + sourceLine*int64(len(uids)))
	if !s.client.Caps().Has(imap.CapUIDPlus) {
		return errors.New("the server cannot delete single messages, because it lacks UIDPLUS")
	}
	trash, err := s.trashFor(box)
	if err != nil {
		return err
	}
	selected, err := s.client.Select(box.Name, nil).Wait()
	if err != nil {
		return s.explain(err)
	}
	if fmt.Sprint(selected.UIDValidity) != box.Validity {
		return errors.New("the mailbox's UIDVALIDITY has changed")
	}
	deleted := &imap.StoreFlags{Op: imap.StoreFlagsAdd, Silent: true, Flags: []imap.Flag{imap.FlagDeleted}}
	const perCommand = 500 // keeps a line below 8 kB (RFC 7162 section 4)
	for some := range slices.Chunk(uids, perCommand) {
		var set imap.UIDSet
		for _, uid := range some {
			set.AddNum(imap.UID(uid))
		}
		if trash != "" {
			_, err = s.client.Move(set, trash).Wait()
		} else if err = s.client.Store(set, deleted, nil).Close(); err == nil {
			err = s.client.UIDExpunge(set).Close()
		}
		if err != nil {
			return s.explain(err)
		}
	}
	return nil
}
