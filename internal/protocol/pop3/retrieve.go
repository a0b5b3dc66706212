package pop3

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"trivet/internal/protocol/mailconn"
	"trivet/storage"
)

// retrieve answers RETR.
func (s *session) retrieve(ctx context.Context, args string) error {
	m, _, err := s.find(args)
	if err != nil {
		return err
	}
	flags, err := s.send(ctx, m, allLines)
	if err == nil {
		m.read = flags&storage.FlagSeen == 0
	}
	return err
}

func (s *session) top(ctx context.Context, args string) error {
	number, count, _ := strings.Cut(strings.TrimSpace(args), " ")
	lines, err := strconv.ParseUint(strings.TrimSpace(count), 10, 63)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return mailconn.Bad("TOP needs a message number and a number of lines")
	}
	m, _, err := s.find(number)
	if err == nil {
		_, err = s.send(ctx, m, int64(lines))
	}
	return err
}

// send sends the header and the first lines of a message, and returns the message's flags.
//
// POP3 cannot report an error after +OK, so the text is read once before that. It is not kept,
// because slow clients could then fill the node's memory or disk.
func (s *session) send(ctx context.Context, m *message, lines int64) (storage.Flags, error) {
	items, err := s.store.Items(ctx, s.inbox.ID, []storage.Range{{First: m.uid, Last: m.uid}}, 0, 1)
	if err != nil {
		return 0, s.withhold(m, err)
	}
	if len(items) == 0 {
		return 0, &mailconn.Refusal{Text: "The message was moved or deleted by another client"}
	}
	body, err := s.store.OpenBody(s.Ctx, m.content) // a download may outlast ctx
	if err != nil {
		return 0, s.withhold(m, err)
	}
	defer body.Close()
	size, err := encode(io.Discard, body, lines)
	if err != nil {
		return 0, s.withhold(m, err)
	}
	s.Reply("+OK %d octets", size)
	if _, err := encode(s.W, body, lines); err != nil {
		// Without the final dot, the client discards what it has received.
		s.Log.Warn("pop3 download broke off", "uid", m.uid, "error", err)
		return 0, mailconn.ErrDone
	}
	s.Reply(".")
	m.withheld = m.withheld && lines != allLines
	return items[0].Flags, nil
}

// withhold returns the refusal for a message that cannot be read, and protects it from DELE.
func (s *session) withhold(m *message, err error) error {
	m.withheld = true
	s.Log.Warn("pop3: cannot read a message", "uid", m.uid, "error", err)
	return &mailconn.Refusal{Code: codeTemporary,
		Text: "The message cannot be read now; try again later"}
}
