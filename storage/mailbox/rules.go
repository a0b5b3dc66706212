package mailbox

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/rule"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/message"
)

// maxRulesBytes bounds the stored rules of an account.
const maxRulesBytes = 256 << 10

// filtering keeps the accounts' rules and runs them for deliveries. An account's rules are rows of
// mail_filter while each is a [Filter], which every release understands, and otherwise one
// document in mail_rules.
type filtering struct {
	engine     *engine.Engine
	generation *engine.Generation
	rules      memo.Cache[int64, []rule.Rule]
}

type setRules struct {
	Account int64  `cbor:"1,keyasint"`
	Rules   string `cbor:"2,keyasint"` // JSON
}

// SetRules replaces the rules of an account, its filters included.
func (s *filtering) SetRules(ctx context.Context, account int64, rules []rule.Rule) error {
	const op = "set rules"
	var filters []Filter
	for _, r := range rules {
		if err := checkRule(r); err != nil {
			return &engine.Error{Op: op, Kind: engine.KindInvalid, Err: err}
		}
		if f, ok := asFilter(r); ok {
			filters = append(filters, f)
		}
	}
	if len(filters) == len(rules) {
		return s.SetFilters(ctx, account, filters)
	}
	document, err := json.Marshal(rules)
	if err != nil {
		return err
	}
	if len(rules) > MaxFilters || len(document) > maxRulesBytes {
		return engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("an account can have at most %d rules, of %d bytes in total", MaxFilters, maxRulesBytes))
	}
	return s.engine.Decide(ctx, kindSetRules, setRules{account, string(document)})
}

func checkRule(r rule.Rule) (err error) {
	for _, a := range r.Then {
		switch a.Do {
		case rule.Label:
			_, err = canonicalKeywords([]string{a.Value})
		case rule.Forward:
			_, err = directory.NewRecipient(a.Value)
		}
		if err != nil {
			return err
		}
	}
	return r.Check()
}

func applySetRules(t *engine.Tx, b setRules) (any, error) {
	if _, err := applySetFilters(t, setFilters{Account: b.Account}); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec("INSERT INTO mail_rules (account_id, rules) VALUES (?, ?)",
		b.Account, b.Rules)
	return nil, err
}

// renameRuleForwards updates forwarding rules after a rename, because the old domain may pass to a
// stranger.
func renameRuleForwards(t *engine.Tx, r directory.Renamed) error {
	var changes [][]any
	err := t.DB.Rows(`SELECT account_id, a.fullkey || '.value', lower(a.value ->> 'value')
		FROM mail_rules, json_tree(iif(json_valid(rules), rules, '[]')) a
		WHERE instr(lower(rules), ?) AND iif(a.type = 'object', a.value ->> 'do', '') = ?`,
		func(st *sqlite.Stmt) bool {
			if target := st.ColumnText(2); r.Of(target) != target {
				changes = append(changes, []any{st.ColumnText(1), r.Of(target), st.ColumnInt64(0)})
			}
			return true
		}, r.From, rule.Forward)
	for _, change := range changes {
		if err == nil {
			_, err = t.DB.Exec(
				"UPDATE mail_rules SET rules = json_set(rules, ?, ?) WHERE account_id = ?",
				change...)
		}
	}
	return err
}

// Rules lists the rules of an account, in their order.
func (s *filtering) Rules(ctx context.Context, account int64) (rules []rule.Rule, err error) {
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		stored, err := c.Texts("SELECT rules FROM mail_rules WHERE account_id = ?", account)
		if err != nil {
			return err
		}
		if len(stored) > 0 {
			return json.Unmarshal([]byte(stored[0]), &rules)
		}
		filters, err := readFilters(c, account)
		for _, f := range filters {
			rules = append(rules, f.Rule())
		}
		return err
	})
	return rules, engine.ReadError("read rules", err)
}

func (s *filtering) rulesOf(ctx context.Context, account int64) ([]rule.Rule, error) {
	return memo.Get(&s.rules, s.generation.Load(), account, func() ([]rule.Rule, error) {
		return s.Rules(ctx, account)
	})
}

// RunRules runs an account's rules on the message that read returns. It calls read only if there are
// rules. The Filing is zero if none matched.
func (s *filtering) RunRules(
	ctx context.Context, account int64, read func() (*rule.Message, error),
) (f Filing, o rule.Outcome, _ error) {
	rules, err := s.rulesOf(ctx, account)
	if len(rules) == 0 || err != nil {
		return f, o, err
	}
	m, err := read()
	if err != nil {
		return f, o, err
	}
	if o = rule.Run(rules, m); o.Matched {
		f = filingOf(account, rules, o)
	}
	return f, o, nil
}

func filingOf(account int64, rules []rule.Rule, o rule.Outcome) Filing {
	f := Filing{Account: account, Mailbox: o.Mailbox, Trash: o.Trash,
		Keywords: joinKeywords(o.Labels[:min(len(o.Labels), MaxKeywords)])}
	if o.FiledBy > 0 {
		f.Filter, f.Position = rules[o.FiledBy-1].Name, o.FiledBy
	}
	if o.Flagged {
		f.Flags |= FlagFlagged
	}
	if o.Seen {
		f.Flags |= FlagSeen
	}
	return f
}

// RuleForwards returns the addresses to which an account's rules forward a message. It calls read
// only if some rule forwards.
func (s *filtering) RuleForwards(
	ctx context.Context, account int64, read func() (*rule.Message, error),
) ([]string, error) {
	rules, err := s.rulesOf(ctx, account)
	if !slices.ContainsFunc(rules, func(r rule.Rule) bool { return r.Does(rule.Forward) }) {
		return nil, err
	}
	m, err := read()
	if err != nil {
		return nil, err
	}
	return rule.Run(rules, m).Forwards, nil
}

// FilterForward is like RuleForwards but uses only the envelope. It returns the first address, or
// "".
func (s *filtering) FilterForward(
	ctx context.Context, account int64, envelope func() (*message.Envelope, error),
) (string, error) {
	targets, err := s.RuleForwards(ctx, account, func() (*rule.Message, error) {
		e, err := envelope()
		return &rule.Message{Envelope: e}, err
	})
	return cmp.Or(targets...), err
}
