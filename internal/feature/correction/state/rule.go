package state

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/internal/mail/route"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

const (
	// RuleLevel is the feature level from which rules, and replaced corrections, are stored.
	RuleLevel = 14
	// MaxRules is the number of rules in one scope.
	MaxRules = 5000
	// Server is the scope of the rules for all mail.
	Server = "*"
	// Strangers is the sender of a rule that closes an account's address to other servers; see [Store.Closed].
	Strangers = "*"
	// StrangersLevel is the feature level from which an account can close its address to other servers.
	StrangersLevel = 21
)

const rulesChanged engine.Topic = "sender rules"

// Action says what a rule does with a sender's mail.
type Action string

// The actions.
const (
	Allow  Action = "allow"
	Block  Action = "block" // it goes to Junk
	Reject Action = "reject"
)

// Rule allows or blocks a sender by name. Its names are canonical.
type Rule struct {
	Scope  string `cbor:"1,keyasint"` // an account's address, a hosted domain, or [Server]
	Sender string `cbor:"2,keyasint"` // an address, a domain, or [Strangers]
	Action Action `cbor:"3,keyasint,omitempty"`
	At     int64  `cbor:"-"` // Unix milliseconds
}

const selectRules = "SELECT scope, sender, action, at FROM sender_rule "

func scanRule(st *sqlite.Stmt) Rule {
	return Rule{st.ColumnText(0), st.ColumnText(1), Action(st.ColumnText(2)), st.ColumnInt64(3)}
}

// ListRules returns the rules of a scope, or of all if scope is empty, in order of scope and sender.
func (s *Store) ListRules(ctx context.Context, scope string) ([]Rule, error) {
	return engine.List(ctx, s.engine, selectRules+"WHERE ? IN ('', scope) ORDER BY scope, sender", scanRule, scope)
}

// Rules returns the rules of a scope by their sender, from memory. The caller must not modify the map.
func (s *Store) Rules(ctx context.Context, scope string) (map[string]Rule, error) {
	return memo.Get(&s.rules, s.ruleGeneration.Load(), scope, func() (map[string]Rule, error) {
		all, err := engine.List(ctx, s.engine, selectRules+"WHERE scope = ?", scanRule, scope)

		bySender := make(map[string]Rule, len(all))
		for _, r := range all {
			bySender[r.Sender] = r
		}
		return bySender, err
	})
}

// Closed reports whether a route begins at an account that rejects [Strangers], under any spelling of its
// address. An alias or a group that leads to it is an address of its own, and stays open.
func (s *Store) Closed(ctx context.Context, r route.Route) (bool, error) {
	i := slices.IndexFunc(r, func(s route.Step) bool { return s.Kind != route.Spelling && s.Kind != "" })
	if i < 0 || r[i].Kind != route.Account {
		return false, nil
	}

	rules, err := s.Rules(ctx, r[i].Address)
	return rules[Strangers].Action == Reject, err
}

// SetRule adds a rule, or replaces the one with the same scope and sender.
func (s *Store) SetRule(ctx context.Context, r Rule) error {
	return s.engine.Decide(ctx, kindSetRule, r)
}

func applySetRule(t *engine.Tx, r Rule) (_ any, err error) {
	op := string(r.Action) + " " + r.Sender + " for " + r.Scope

	var account int64
	switch {
	case strings.Contains(r.Scope, "@"):
		account, err = directory.AccountID(t, op, r.Scope)
	case r.Scope != Server:
		_, err = directory.DomainID(t, op, r.Scope)
	}
	if err != nil {
		return nil, err
	}

	full := engine.Fail(op, engine.KindTooLarge, fmt.Sprintf("a list has at most %d senders; remove some", MaxRules))
	return nil, t.ExecOr(full, `INSERT OR REPLACE INTO sender_rule SELECT ?1, ?2, ?3, ?4, ?5
		WHERE (SELECT count(*) FROM sender_rule WHERE scope = ?1 AND sender <> ?2) < ?6`,
		r.Scope, r.Sender, r.Action, t.At, account, MaxRules)
}

// RemoveRule deletes a rule. It fails with KindNotFound if there is none.
func (s *Store) RemoveRule(ctx context.Context, scope, sender string) error {
	return s.engine.Decide(ctx, kindRemoveRule, Rule{Scope: scope, Sender: sender})
}

func applyRemoveRule(t *engine.Tx, r Rule) (any, error) {
	missing := engine.Fail("remove "+r.Sender+" from the list of "+r.Scope, engine.KindNotFound, "see 'trivet spam sender list'")
	return nil, t.ExecOr(missing, "DELETE FROM sender_rule WHERE scope = ? AND sender = ?", r.Scope, r.Sender)
}

func removeDomain(t *engine.Tx, d directory.DomainRemoved) error {
	_, err := t.DB.Exec("DELETE FROM sender_rule WHERE scope = ?", d.Name)
	return err
}
