package directory

import (
	"context"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Forward holds the forwarding settings of an account.
type Forward struct {
	Address string   `json:"address"`
	Targets []string `json:"targets"` // local or remote; empty disables forwarding
	Keep    bool     `json:"keep"`    // also deliver to the account
}

type setForward struct {
	Address string   `cbor:"1,keyasint"`
	Targets []string `cbor:"2,keyasint"`
	Keep    bool     `cbor:"3,keyasint"`
}

// SetForward sets an account's forwarding. An empty Targets disables it.
func (s *Store) SetForward(ctx context.Context, f Forward) error {
	if len(f.Targets) > MaxForwards {
		return engine.Fail("forward "+engine.Quote(f.Address), engine.KindTooLarge,
			fmt.Sprintf("mail can be forwarded to at most %d addresses", MaxForwards))
	}
	targets, err := newRecipients(f.Targets)
	if err != nil {
		return err
	}
	return DecideFor(ctx, s.engine, kindSetForward, f.Address, func(a string) any {
		return setForward{a, targets, f.Keep}
	})
}

// Forwards lists the accounts whose mail is forwarded.
func (s *Store) Forwards(ctx context.Context) ([]Forward, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, f.targets, f.keep FROM forward f
		JOIN account a ON a.id = f.account_id ORDER BY a.address`,
		func(st *sqlite.Stmt) Forward {
			return Forward{st.ColumnText(0), strings.Fields(st.ColumnText(1)), st.ColumnBool(2)}
		})
}

func applySetForward(t *engine.Tx, b setForward) (any, error) {
	op := "forward " + b.Address
	id, err := AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	if len(b.Targets) == 0 {
		_, err := t.DB.Exec("DELETE FROM forward WHERE account_id = ?", id)
		return nil, err
	}
	for _, target := range b.Targets {
		if strings.ContainsAny(target, " ") {
			return nil, engine.Fail(op, engine.KindInvalid, "a target must not contain spaces")
		}
		if known, err := knows(t, target, ""); err != nil || !known {
			return nil, OrNotFound(err, op, target)
		}
	}
	_, err = t.DB.Exec(
		"INSERT OR REPLACE INTO forward (account_id, keep, targets) VALUES (?, ?, ?)",
		id, b.Keep, strings.Join(b.Targets, " "))
	return nil, err
}
