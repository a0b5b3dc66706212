package correction

import (
	"context"

	"trivet/spam"
	"trivet/storage"
)

// Blocked returns the From address of a stored message, if the account blocks such mail, and
// otherwise "". The caller checks that the account may read the message.
func (s Service) Blocked(ctx context.Context, account storage.Account, message int64) (string, error) {
	m, err := s.read(ctx, message)
	if m == nil {
		return "", err
	}

	reasons, err := s.Decide(ctx, m, spam.Recipient{Account: account.ID, Address: account.Address}, spam.DefaultPolicy())
	if len(reasons) == 0 || reasons[0].Name != spam.ReasonBlocked {
		return "", err
	}
	return senderOf(m), err
}
