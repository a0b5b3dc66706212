package directory

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// localOnlyLevel is the feature level from which disabling an account suspends the outside targets of its forward.
const localOnlyLevel = 21

// Forward holds the forwarding settings of an account.
type Forward struct {
	Address string   `json:"address"`
	Targets []string `json:"targets"` // local or remote; empty disables forwarding
	Keep    bool     `json:"keep"`    // also deliver to the account
	// LocalOnly skips the targets in other mail systems, in which case the account keeps a copy. Disabling the
	// account sets it, and enabling clears it. It is ignored for an enabled account.
	LocalOnly bool `json:"local_only,omitempty"`
}

type setForward struct {
	Address   string   `cbor:"1,keyasint"`
	Targets   []string `cbor:"2,keyasint"`
	Keep      bool     `cbor:"3,keyasint"`
	LocalOnly bool     `cbor:"4,keyasint,omitempty"`
}

// Layout implements [engine.Layered]. Layout 2 adds LocalOnly.
func (b setForward) Layout() uint8 {
	if b.LocalOnly {
		return 2
	}
	return 1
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
		return setForward{a, targets, f.Keep, f.LocalOnly}
	})
}

// Forwards lists the accounts whose mail is forwarded.
func (s *Store) Forwards(ctx context.Context) ([]Forward, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, f.targets, f.keep, f.local_only FROM forward f
		JOIN account a ON a.id = f.account_id ORDER BY a.address`,
		func(st *sqlite.Stmt) Forward {
			return Forward{st.ColumnText(0), strings.Fields(st.ColumnText(1)), st.ColumnBool(2), st.ColumnBool(3)}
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
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO forward (account_id, keep, targets, local_only)
		SELECT id, ?, ?, ? AND disabled FROM account WHERE id = ?`, b.Keep, strings.Join(b.Targets, " "), b.LocalOnly, id)
	return nil, err
}

// suspendForward sets [Forward.LocalOnly] for an account that is about to be disabled or enabled. Disabling it a
// second time, as a personnel system does each night, spares a forward that an administrator has set since.
func suspendForward(t *engine.Tx, account int64, disabled bool) error {
	if t.Level < localOnlyLevel {
		return nil
	}

	_, err := t.DB.Exec(`UPDATE forward SET local_only = ?2
		WHERE account_id = (SELECT id FROM account WHERE id = ?1 AND disabled <> ?2)`, account, disabled)
	return err
}

// WithoutOutside returns what is left for a message that a disabled account's rule or script sends to the address.
// The forwards of the accounts that it reaches still apply.
func (r Recipient) WithoutOutside() Recipient { return r.along(r.Route.WithoutOutside(true)) }

// along returns r with another route, and without the remote addresses that this route skips.
func (r Recipient) along(way route.Route) Recipient {
	if !way.Skips() {
		return r
	}

	forwarders := way.Forwarders()
	reached := func(addresses []string) []string {
		return slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
			return forwarders[address] == nil && !way.Find(address).Twin
		})
	}

	r.Route, r.Remote, r.Groups = way, reached(r.Remote), slices.Clone(r.Groups)
	for i, g := range r.Groups {
		r.Groups[i].Remote, r.Groups[i].Subscribed = reached(g.Remote), reached(g.Subscribed)
	}
	return r
}
