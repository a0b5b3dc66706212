package backups

import (
	"context"
	"slices"

	"trivet/auth"
	"trivet/internal/storage/removal"
	"trivet/node/control"
	"trivet/storage"
)

// The ways in which a restore brings back an account that was removed.
const (
	removalUndone = "undone"
	createdAgain  = "created"
)

// reviveAccount brings back the account to restore if it was removed, and nobody has its address. It undoes
// the removal while that is possible, and later creates the account again, without a password.
func (p *Part) reviveAccount(ctx context.Context, m *people) error {
	if !p.revives || p.To != "" || m.Named[p.Account].ID != 0 {
		return nil
	}

	old, err := m.source(ctx, p.Account)
	if _, exists := m.now[old.ID]; err != nil || exists || m.erased(old.ID) {
		return err
	}

	var kept []removal.Removal
	if err := p.ask(ctx, "removal.list", control.Named{Name: removal.Account}, &kept); err != nil {
		return err
	}

	subject := removal.Subject{Kind: removal.Account, ID: old.ID, Name: old.Address}
	if !m.foreign && slices.ContainsFunc(kept, func(r removal.Removal) bool { return r.Subject == subject }) {
		m.now[old.ID], err = p.undoRemoval(ctx, subject)
	} else {
		m.now[old.ID], err = p.createAgain(ctx, old)
	}
	return err
}

func (p *Part) undoRemoval(ctx context.Context, s removal.Subject) (a storage.Account, _ error) {
	var report removal.Report
	if err := p.ask(ctx, "account.restore", map[string]any{"name": s.Name, "id": s.ID}, &report); err != nil {
		return a, err
	}

	p.revived = removalUndone
	for _, missing := range report.Missing {
		p.Notes = append(p.Notes, "not restored: "+missing)
	}

	err := p.ask(ctx, "account.show", control.Named{Name: report.Restored}, &a)
	return a, err
}

func (p *Part) createAgain(ctx context.Context, old storage.Account) (a storage.Account, _ error) {
	wanted := storage.NewAccount{Address: old.Address, Name: old.Name, Service: old.Service, Verifier: auth.NoPassword()}
	if err := p.ask(ctx, "account.add", wanted, &a); err != nil {
		return a, err
	}

	p.revived = createdAgain
	p.Missing = p.Into == "" // the mail returns to its own folders
	return a, nil
}
