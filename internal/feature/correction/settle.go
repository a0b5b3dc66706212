package correction

import (
	"context"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/internal/mail/held"
	"trivet/internal/mail/recorded"
	"trivet/spam"
	"trivet/storage"
)

const (
	// maxHeader bounds the bytes that are read of a message.
	maxHeader = 256 << 10
	// markPatience is how long a mark on an unreadable message may hold up the later ones.
	markPatience = time.Hour
)

// Settle replaces an account's marks with corrections, in order.
func (s Service) Settle(ctx context.Context, account int64) error {
	for {
		marks, err := s.Store.Corrections.Marks(ctx, account)
		if err != nil || len(marks) == 0 {
			return err
		}
		if err := s.settle(ctx, account, marks); err != nil {
			return err
		}
	}
}

func (s Service) settle(ctx context.Context, account int64, marks []state.Mark) error {
	var settled []state.Settled
	for _, mark := range marks {
		corrections, err := s.resolve(ctx, account, mark)
		if err != nil {
			if ctx.Err() != nil || s.Now().Sub(time.UnixMilli(mark.At)) < markPatience {
				return err
			}
			s.Log.Warn("dropped a spam correction, because its message is unreadable", "message", mark.Message, "error", err)
		}
		settled = append(settled, state.Settled{Entry: mark.Entry, Message: mark.Message, Corrections: corrections})
	}
	return s.Store.Corrections.Settle(ctx, account, settled)
}

// resolve returns the corrections that follow from a mark.
func (s Service) resolve(ctx context.Context, account int64, mark state.Mark) ([]state.Correction, error) {
	m, err := s.read(ctx, mark.Message)
	if m == nil || s.isLocal(ctx, m) {
		return nil, err
	}
	if mark.Reply != 0 {
		if replied, err := s.replied(ctx, account, mark, m); !replied {
			return nil, err
		}
	}
	return correctionsOf(m, mark.Cause, mark.At), nil
}

// read returns the header of a stored message with what it records, or nil if the message is gone.
func (s Service) read(ctx context.Context, id int64) (*spam.Message, error) {
	body, err := s.Store.OpenBody(ctx, id)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	header, err := body.Header(maxHeader)
	if err != nil {
		return nil, err
	}
	return recorded.Read(held.RestoreAuthor(header)), nil
}

// isLocal reports whether a user of this server has submitted m. The filter never sees such mail.
func (s Service) isLocal(ctx context.Context, m *spam.Message) bool {
	if m.IP.IsValid() || m.Domain != "" {
		return false
	}
	_, err := s.Store.AccountByAddress(ctx, m.Sender())
	return err == nil
}
