package mail

import (
	"context"
	"errors"

	"trivet/internal/mail/emails"
	"trivet/storage"
)

// LabelsPreference names the preference that lists an account's labels as keywords, separated by spaces.
const LabelsPreference = "mail.labels"

var errNoIndex = newError(storage.KindUnavailable, "this mail service has no index")

// Emails returns what the user may read of an account, as emails.
func (u *User) Emails(ctx context.Context, account int64) (*emails.View, error) {
	if u.service.index == nil {
		return nil, errNoIndex
	}
	return u.service.views.View(ctx, u.Account.ID, account)
}

// State returns the state that a topic has in [User.Emails], without loading the emails.
func (u *User) State(ctx context.Context, account int64, of emails.Topic) (string, error) {
	if u.service.index == nil {
		return "", errNoIndex
	}
	return u.service.views.State(ctx, u.Account.ID, account, of)
}

// OpenEmail opens a copy of one of [User.Emails], or returns [ErrNoMessage].
func (u *User) OpenEmail(ctx context.Context, account, id int64) (*Content, error) {
	for tried := (Ref{}); ; { // again if the copy has just been moved
		v, err := u.Emails(ctx, account)
		switch {
		case errors.Is(err, emails.ErrNoAccount):
			return nil, ErrNoMessage
		case err != nil:
			return nil, err
		}
		e := v.Email(id)
		if e == nil || Ref(e.Place()) == tried {
			return nil, ErrNoMessage
		}
		tried = Ref(e.Place())
		if c, err := u.Open(ctx, tried); !isNotFound(err) {
			return c, err
		}
	}
}
