package correction

import (
	"context"

	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// Blocked returns the From address of a stored message if the account blocks such mail, and otherwise "".
// It adds the writer if the block is for that writer only. The caller checks that the account may read
// the message.
func (s Service) Blocked(ctx context.Context, account storage.Account, id int64) (string, error) {
	m, err := s.read(ctx, id)
	if m == nil || s.isLocal(ctx, m) {
		return "", err
	}
	if blocked, err := s.blocks(ctx, account, m); !blocked {
		return "", err
	}

	address := writerOf(m)
	m.Header = message.WithoutFields(m.Header, func(f message.Field) bool { return f.Is("Reply-To") })
	if whole, err := s.blocks(ctx, account, m); whole || err != nil {
		return senderOf(m), err
	}
	return senderOf(m) + " (Reply-To: " + address + ")", nil
}

func (s Service) blocks(ctx context.Context, account storage.Account, m *spam.Message) (bool, error) {
	reasons, err := s.Decide(ctx, m, spam.Recipient{Account: account.ID, Address: account.Address}, spam.DefaultPolicy())
	return len(reasons) > 0 && reasons[0].Name == spam.ReasonBlocked, err
}
