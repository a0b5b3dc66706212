package app

import (
	"context"

	"trivet/storage/engine"
	"trivet/storage/site"
)

// stillPending selects the announced switches that have not been superseded and whose deployment
// still exists.
const stillPending = `(SELECT p.* FROM app_switch p JOIN site_deployment USING (site_id, number)
	WHERE NOT EXISTS (SELECT 1 FROM site_release r
		WHERE r.site_id = p.site_id AND r.environment = p.environment AND r.id > p.id))`

type (
	announceAppSwitch struct {
		Of     Environment `cbor:"1,keyasint"`
		Number int         `cbor:"2,keyasint"`
		By     string      `cbor:"3,keyasint"`
	}
	settleAppSwitch struct {
		Of       Environment `cbor:"1,keyasint"`
		Number   int         `cbor:"2,keyasint"`
		Migrated bool        `cbor:"3,keyasint"`
	}
)

// Announce records that an environment will switch to a deployment once its migrations have run.
// The switch stays pending until it is settled or the environment makes any switch.
func (s *Store) Announce(ctx context.Context, of Environment, number int, by string) error {
	return s.engine.Decide(ctx, kindAnnounce, announceAppSwitch{of, number, by})
}

func applyAnnounce(t *engine.Tx, b announceAppSwitch) (any, error) {
	w := writer{t, b.Of, site.Require(t, b.Of.Site, b.Of.Name)}
	w.exec("DELETE FROM app_switch" + ofEnvironment +
		" AND id NOT IN (SELECT id FROM " + stillPending + ")")
	w.exec("INSERT OR REPLACE INTO app_switch VALUES (?, ?, ?, ?, ?, ?)",
		b.Number, t.NewID(), t.At, b.By)
	return nil, w.err
}

// Settle completes a pending switch if migrated is set, and otherwise discards it.
func (s *Store) Settle(ctx context.Context, of Environment, number int, migrated bool) error {
	return s.engine.Decide(ctx, kindSettle, settleAppSwitch{of, number, migrated})
}

func applySettle(t *engine.Tx, b settleAppSwitch) (any, error) {
	const which = ofEnvironment + " AND number = ?3"
	by, err := t.DB.Texts("SELECT author FROM "+stillPending+which, b.Of.Site, b.Of.Name, b.Number)
	if err == nil && b.Migrated && len(by) > 0 {
		err = site.Show(t, b.Of.Site, b.Of.Name, b.Number, by[0])
	}
	w := writer{t, b.Of, err}
	w.exec("DELETE FROM app_switch"+which, b.Number)
	return nil, w.err
}
