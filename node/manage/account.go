package manage

import (
	"context"
	"strings"
	"time"

	"trivet/internal/base/partial"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/storage"
)

// The inputs of operations on accounts and aliases.
type (
	PasswordChange struct {
		Address string `json:"address"`
		// Only the verifier is sent, not the password.
		Verifier storage.Verifier `json:"verifier"`
		CRAM     []byte           `json:"cram,omitempty"`
		// CRAMNetworks are those from which the device connects, separated by commas. Without them, the account keeps its own.
		CRAMNetworks string `json:"cram_networks,omitempty"`
	}
	DisableChange struct {
		Address  string `json:"address"`
		Disabled bool   `json:"disabled"`
	}
	QuotaChange struct {
		Address  string `json:"address"`
		Bytes    *int64 `json:"bytes"`    // nil: unchanged
		Messages *int64 `json:"messages"` // nil: unchanged
	}
	AliasChange struct {
		Address string   `json:"address" cli:"new"`
		Targets []string `json:"targets" cli:"recipient"`
	}
)

// Check refuses a new alias that looks like a pattern, since the mail that it is meant for would bounce.
func (in AliasChange) Check() error {
	if !strings.Contains(in.Address, "*") {
		return nil
	}
	return control.Invalid("create alias "+in.Address,
		"* is no wildcard; 'trivet domain set --catch-all' takes the mail for all unknown addresses")
}

func (d *Directory) addAlias(ctx context.Context, in AliasChange) (storage.Alias, error) {
	if err := in.Check(); err != nil {
		return storage.Alias{}, err
	}
	return d.Store.CreateAlias(ctx, in.Address, in.Targets)
}

// showAccount returns an account, or on request its whole view, which is not for tokens of the API.
func (d *Directory) showAccount(ctx context.Context, in accountpart.ViewRequest) (any, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Name)
	if err != nil || !in.Details {
		return account, err
	}
	return accountpart.ViewOf(ctx, d.Store, account)
}

func (d *Directory) setDisabled(ctx context.Context, in DisableChange) (storage.Account, error) {
	var err error
	if in.Disabled {
		err = accountpart.Disable(ctx, d.Replica, in.Address)
	} else {
		err = d.Store.SetDisabled(ctx, in.Address, false)
	}
	if err != nil {
		return storage.Account{}, err
	}
	return d.Store.AccountByAddress(ctx, in.Address)
}

// setQuota changes the quotas that are given, if any, and returns the account.
func (d *Directory) setQuota(ctx context.Context, in QuotaChange) (storage.Account, error) {
	if in.Bytes != nil || in.Messages != nil {
		if err := d.Store.ChangeQuota(ctx, in.Address, in.Bytes, in.Messages); err != nil {
			return storage.Account{}, err
		}
	}
	return d.Store.AccountByAddress(ctx, in.Address)
}

// accountOperations returns the operations on accounts and their passwords.
func (d *Directory) accountOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"account.add":      control.Op(d.addAccount),
		"account.password": control.Op(d.setPassword),
		"account.limit":    control.Op(d.limitAccount),
		"account.limit.show": control.Op(func(
			ctx context.Context, in control.Named,
		) (LimitState, error) {
			return d.limitAccount(ctx, LimitChange{Address: in.Name})
		}),
		"account.id":      control.Op(d.idOf),
		"account.salt":    control.Op(d.saltOf),
		"password.add":    control.Op(d.addAppPassword),
		"password.list":   control.Op(d.listAppPasswords),
		"password.remove": control.Op(d.removeAppPassword),
		"account.disable": control.Op(d.setDisabled),
		"account.quota":   control.Op(d.setQuota),
	}
}

// LimitChange sets an account's hourly sending limits, or only reads them if Change is nil.
type LimitChange struct {
	Address string                   `json:"address"`
	Change  *storage.SubmissionLimit `json:"change,omitempty"`
}

// LimitState holds an account's effective hourly sending limits (0: unlimited) and its usage.
type LimitState struct {
	Address        string    `json:"address"`
	Messages       int64     `json:"messages"`
	Recipients     int64     `json:"recipients"`
	UsedMessages   int64     `json:"used_messages"`
	UsedRecipients int64     `json:"used_recipients"`
	Until          time.Time `json:"until"` // when counting starts again
	// Own holds the account's own limits; -1 means the server's default.
	Own storage.SubmissionLimit `json:"own"`
}

func (d *Directory) limitAccount(ctx context.Context, in LimitChange) (LimitState, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return LimitState{}, err
	}
	unset := storage.SubmissionLimit{Messages: -1, Recipients: -1}
	own, err := d.Store.Submitted(ctx, account.ID, unset)
	if err != nil {
		return LimitState{}, err
	}

	if in.Change != nil {
		partial.Keep(ctx, "messages", &in.Change.Messages, own.Messages)
		partial.Keep(ctx, "recipients", &in.Change.Recipients, own.Recipients)
		if err := d.Store.SetSubmissionLimit(ctx, account.Address, *in.Change); err != nil {
			return LimitState{}, err
		}
		own.SubmissionLimit = *in.Change
	}

	state, err := d.Store.Submitted(ctx, account.ID, d.Effective().SubmissionLimit())
	return LimitState{account.Address, state.Messages, state.Recipients, state.Used.Messages,
		state.Used.Recipients, state.Until, own.SubmissionLimit}, err
}

// idOf returns the account that a name logs in to, which may be a former address.
func (d *Directory) idOf(ctx context.Context, in control.Named) (int64, error) {
	credentials, err := d.Store.Credentials(ctx, in.Name)
	return credentials.AccountID, err
}
