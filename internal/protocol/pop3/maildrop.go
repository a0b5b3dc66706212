package pop3

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/protocol/mailconn"
	"trivet/storage"
	"trivet/storage/mailbox"
)

const (
	// maxDeletions limits the deletions of a session to those that fit into one command.
	maxDeletions = mailbox.MaxRanges
	// batchSize is how many messages are listed, or marked as read, at a time.
	batchSize = 1000
	// The memory of a session, in bytes: a chunk of a message, and an entry for each message.
	sessionBytes, messageBytes = 256 << 10, 24
)

// message is a message of the inbox as a session sees it.
type message struct {
	content  int64
	size     int64
	uid      uint32
	deleted  bool // by DELE
	read     bool // it lacked \Seen and was sent by RETR
	withheld bool // it could not be read, and RETR has not sent it since
}

// openInbox reads the list of messages.
func (s *session) openInbox(ctx context.Context) error {
	inbox, err := s.store.Mailbox(ctx, s.Who.AccountID, "INBOX")
	if err != nil {
		return err
	}
	_, free, err := s.budget.Admit(ctx, s.Who.AccountID, sessionBytes+messageBytes*int64(inbox.Messages))
	if err != nil {
		return &storage.Error{Op: "list the inbox", Kind: storage.KindUnavailable, Err: err}
	}
	messages := make([]message, 0, inbox.Messages)
	for next := uint32(1); next < inbox.UIDNext; {
		rest := []storage.Range{{First: next, Last: inbox.UIDNext - 1}}
		items, err := s.store.Items(ctx, inbox.ID, rest, 0, batchSize)
		if err != nil {
			free()
			return err
		}
		if len(items) == 0 {
			break
		}
		for _, it := range items {
			messages = append(messages, message{content: it.MessageID, size: it.Size, uid: it.UID})
			next = it.UID + 1
		}
	}
	s.inbox, s.messages = inbox, messages
	s.free = free
	return nil
}

// find returns the message that an argument names, and its number.
func (s *session) find(arg string) (*message, int, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(arg), 10, 31)
	switch {
	case err != nil:
		return nil, 0, mailconn.Bad("Invalid message number")
	case n == 0 || int(n) > len(s.messages):
		return nil, 0, mailconn.Bad(fmt.Sprintf("There is no message %d", n))
	case s.messages[n-1].deleted:
		return nil, 0, &mailconn.Refusal{Text: fmt.Sprintf("Message %d is deleted", n)}
	}
	return &s.messages[n-1], int(n), nil
}

// measure corrects the sizes when they are first needed.
func (s *session) measure(ctx context.Context) {
	if !s.measured {
		s.sizes.correct(ctx, s.messages)
		s.measured = true
	}
}

func (s *session) stat(ctx context.Context) error {
	s.measure(ctx)
	var size int64
	for _, m := range s.messages {
		if !m.deleted {
			size += m.size
		}
	}
	s.Reply("+OK %d %d", len(s.messages)-s.deleted, size)
	return nil
}

func (s *session) list(ctx context.Context, args string) error {
	s.measure(ctx)
	return s.listing(args, func(m message) string { return strconv.FormatInt(m.size, 10) })
}

// uidl answers UIDL. An id consists of the UID and UIDVALIDITY, so it is equal on all nodes and
// never reused. Clients store the ids: another format would make them download everything again.
func (s *session) uidl(_ context.Context, args string) error {
	return s.listing(args, func(m message) string {
		return fmt.Sprintf("%08x%08x", m.uid, s.inbox.UIDValidity)
	})
}

// listing sends a value for the message that args names, or else for all messages.
func (s *session) listing(args string, value func(message) string) error {
	if strings.TrimSpace(args) != "" {
		m, n, err := s.find(args)
		if err == nil {
			s.Reply("+OK %d %s", n, value(*m))
		}
		return err
	}
	s.Reply("+OK %d messages", len(s.messages)-s.deleted)
	for i, m := range s.messages {
		if !m.deleted {
			s.Reply("%d %s", i+1, value(m))
		}
	}
	s.Reply(".")
	return nil
}

// delete answers DELE.
func (s *session) delete(_ context.Context, args string) error {
	m, n, err := s.find(args)
	switch {
	case err != nil:
		return err
	case m.withheld:
		// A client that pipelines RETR and DELE would lose a message that it has never received.
		return &mailconn.Refusal{Code: codeTemporary,
			Text: fmt.Sprintf("Message %d could not be sent, so it is kept; try again later", n)}
	case s.deleted == maxDeletions:
		return &mailconn.Refusal{Code: codeTemporary, Text: fmt.Sprintf(
			"A session can delete %d messages; send QUIT and log in again", maxDeletions)}
	}
	m.deleted, s.Uncommitted = true, true
	s.deleted++
	s.Reply("+OK Marked for deletion")
	return nil
}

// reset answers RSET.
func (s *session) reset(context.Context) error {
	for i := range s.messages {
		s.messages[i].deleted, s.messages[i].read = false, false
	}
	s.deleted, s.Uncommitted = 0, false
	s.Reply("+OK")
	return nil
}

// quit answers QUIT after the deletions are committed.
func (s *session) quit(ctx context.Context) error {
	if err := s.W.Flush(); err != nil { // pipelined responses may hold the marked messages
		return err
	}
	var deleted, read []uint32
	for _, m := range s.messages {
		if m.deleted {
			deleted = append(deleted, m.uid)
		} else if m.read {
			read = append(read, m.uid)
		}
	}
	if err := s.store.RemoveItems(ctx, s.inbox.ID, ranges(deleted)); err != nil {
		refusal := s.Failure(err)
		refusal.Final = true
		return refusal
	}
	s.markRead(ctx, read)
	s.Reply("+OK Good bye; %d messages deleted", len(deleted))
	return mailconn.ErrDone
}

// markRead sets \Seen. It only logs a failure, because -ERR to QUIT means that deletions failed.
func (s *session) markRead(ctx context.Context, uids []uint32) {
	for batch := range slices.Chunk(uids, batchSize) {
		seen := storage.FlagChange{UIDs: ranges(batch), Op: storage.FlagsAdd, Flags: storage.FlagSeen}
		if _, err := s.store.StoreFlags(ctx, s.inbox.ID, seen); err != nil {
			s.Log.Warn("pop3: cannot mark downloaded messages as read", "error", err)
			return
		}
	}
}

func ranges(uids []uint32) []storage.Range { return mail.Selection{UIDs: uids}.Ranges() }
