package database

import (
	"context"
	"errors"
	"slices"

	"trivet/internal/pgsql/dialect"
)

// This file lets a private transaction commit in a postgresql database. Clients have those only
// through a [Session] without translation.

// locksRows reports whether the database has the dialect whose transactions lock rows.
func (w *workspace) locksRows() bool { return w.dialect() == dialect.PostgreSQL }

// excludeOthers makes sure that a private workspace can commit without disregarding row locks and
// counters, which only the leader knows. It returns [ErrVersion] if the transaction must instead be
// executed again there.
func (t *transaction) excludeOthers(ctx context.Context) error {
	if t.unlock != nil {
		t.unlock()
		t.unlock = nil
	}

	t.shared = t.w.d.newStepClient(t.privilege, 0, t.until)
	_, err := t.shared.send(ctx, step{Kind: stepExclude}, Statement{}, nil)
	if err != nil && !errors.Is(err, context.Canceled) {
		return ErrVersion
	}
	return err
}

// exclude keeps the turn until the transaction ends, for at most [MaxHold], so that its session can
// commit an effect of its own. It fails if that would disregard another transaction.
func (t *sharedTx) exclude(ctx context.Context) error {
	release, err := t.wr.d.Hold(ctx, MaxHold)
	if err != nil {
		return errEvicted
	}

	t.wr.mu.Lock()
	t.onEnd = release
	t.wr.mu.Unlock()

	if slices.ContainsFunc(t.wr.transactions(), (*sharedTx).active) {
		return errEvicted
	}
	return nil
}
