package part

import (
	"context"
	"fmt"

	"trivet/auth"
	"trivet/internal/mail"
	"trivet/node/control"
	"trivet/storage"
)

// SharedMailbox is the input of [AddSharedMailbox].
type SharedMailbox struct {
	Address    string   `json:"address"`
	Name       string   `json:"name"`
	Colleagues []string `json:"colleagues"`
	Level      string   `json:"level"`
}

// addSharedMailbox checks all colleagues before it creates the account, so that a mistyped one leaves nothing behind.
func (p Accounts) addSharedMailbox(ctx context.Context, in SharedMailbox) (View, error) {
	if err := p.checkColleagues(ctx, in); err != nil {
		return View{}, err
	}

	a, err := p.Store.CreateAccount(ctx, storage.NewAccount{Address: in.Address, Name: in.Name, Verifier: auth.NoPassword()})
	if err != nil {
		return View{}, err
	}

	return p.change(ctx, a.Address, func(View) error {
		for _, colleague := range in.Colleagues {
			if err := p.share(ctx, a, colleague, in.Level); err != nil {
				return fmt.Errorf("%s is added, but %s has no access yet: %w", a.Address, colleague, err)
			}
		}
		return nil
	})
}

func (p Accounts) checkColleagues(ctx context.Context, in SharedMailbox) error {
	const op = "add a shared mailbox"
	if _, known := mail.GrantAt(in.Level, "", 0); !known || in.Level == "none" {
		return control.Invalid(op, "the levels are read, edit and send")
	}

	for _, colleague := range in.Colleagues {
		a, err := p.Store.AccountByAddress(ctx, colleague)
		if kind := storage.KindOf(err); kind == storage.KindNotFound || kind == storage.KindInvalid || a.Service {
			return errNoColleague(op, colleague)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
