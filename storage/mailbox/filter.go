package mailbox

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature/level"
	"trivet/rule"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Limits of filters.
const (
	MaxFilters    = 200 // per account
	MaxFilterText = 200 // bytes
)

// Filter is a simple rule for incoming mail. Each non-empty text must occur in its decoded header
// field, ignoring case. The first matching filter applies. Mail filed as junk is not filtered.
type Filter struct {
	From, To, Subject string // To: To or Cc
	Mailbox           int64  // destination; 0 for INBOX
	Flag              bool   // \Flagged
	Seen              bool   // \Seen
	Discard           bool   // into the trash, seen; Mailbox is not used
	Forward           string // local or remote address that gets a copy, if any
}

// The bits of mail_filter.actions.
const (
	actionFlag = 1 << iota
	actionSeen
	actionDiscard
)

type (
	filterRow struct {
		From    string `cbor:"1,keyasint,omitempty"`
		To      string `cbor:"2,keyasint,omitempty"`
		Subject string `cbor:"3,keyasint,omitempty"`
		Mailbox int64  `cbor:"4,keyasint,omitempty"`
		Actions int64  `cbor:"5,keyasint,omitempty"`
		Forward string `cbor:"6,keyasint,omitempty"` // only in command layout 2
	}
	setFilters struct {
		Account int64       `cbor:"1,keyasint"`
		Filters []filterRow `cbor:"2,keyasint,omitempty"`
	}
	// Filing is the destination and flags that an account's rules chose for a message.
	Filing struct {
		Account int64 `cbor:"1,keyasint"`
		Mailbox int64 `cbor:"2,keyasint,omitempty"` // 0: INBOX
		Trash   bool  `cbor:"3,keyasint,omitempty"`
		Flags   Flags `cbor:"4,keyasint,omitempty"`
		// Keywords are as in [Item], from level 6 on.
		Keywords string `cbor:"5,keyasint,omitempty"`
		// Filter and Position are the name and number of the rule that chose the mailbox, for the
		// trace, from level 9 on.
		Filter   string `cbor:"6,keyasint,omitempty"`
		Position int    `cbor:"7,keyasint,omitempty"`
	}
)

// Layout implements [engine.Layered]. Layout 2 adds Forward.
func (b setFilters) Layout() uint8 {
	if slices.ContainsFunc(b.Filters, func(f filterRow) bool { return f.Forward != "" }) {
		return 2
	}
	return 1
}

// SetFilters replaces the rules of an account by filters, in their order.
func (s *filtering) SetFilters(ctx context.Context, account int64, filters []Filter) error {
	const op = "set filters"
	if len(filters) > MaxFilters {
		return engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("an account can have at most %d filters", MaxFilters))
	}
	b := setFilters{Account: account}
	for _, f := range filters {
		for _, text := range []string{f.From, f.To, f.Subject} {
			if len(text) > MaxFilterText || engine.HasControl(text) {
				return engine.Fail(op, engine.KindInvalid,
					fmt.Sprintf("a text in a filter must be one line of at most %d bytes", MaxFilterText))
			}
		}
		if f.From == "" && f.To == "" && f.Subject == "" {
			return engine.Fail(op, engine.KindInvalid, "a filter must test at least one field")
		}
		row := filterRow{From: f.From, To: f.To, Subject: f.Subject, Mailbox: f.Mailbox}
		if f.Forward != "" {
			address, err := directory.NewRecipient(f.Forward)
			if err != nil {
				return err
			}
			row.Forward = address
		}
		for _, a := range []struct {
			on  bool
			bit int64
		}{{f.Flag, actionFlag}, {f.Seen, actionSeen}, {f.Discard, actionDiscard}} {
			if a.on {
				row.Actions |= a.bit
			}
		}
		b.Filters = append(b.Filters, row)
	}
	return s.engine.Decide(ctx, kindSetFilters, b)
}

// Filters lists an account's filters in order. It returns none if the account has a rule that a
// Filter cannot express.
func (s *filtering) Filters(ctx context.Context, account int64) ([]Filter, error) {
	var list []Filter
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		list, err = readFilters(c, account)
		return err
	})
	return list, engine.ReadError("read filters", err)
}

func readFilters(c *engine.Conn, account int64) ([]Filter, error) {
	return engine.ScanAll(c, `SELECT "from", "to", subject, mailbox_id, actions, forward FROM mail_filter
		WHERE account_id = ? ORDER BY n`, func(st *sqlite.Stmt) Filter {
		actions := st.ColumnInt64(4)
		return Filter{From: st.ColumnText(0), To: st.ColumnText(1),
			Subject: st.ColumnText(2), Mailbox: st.ColumnInt64(3),
			Flag: actions&actionFlag != 0, Seen: actions&actionSeen != 0,
			Discard: actions&actionDiscard != 0, Forward: st.ColumnText(5)}
	}, account)
}

func applySetFilters(t *engine.Tx, b setFilters) (any, error) {
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, engine.Fail("set filters", engine.KindNotFound, "the account no longer exists")
	}

	_, err = t.DB.Exec("UPDATE account SET rules_level = ? WHERE id = ? AND NOT "+hasRules, level.Now(t), b.Account)
	if err != nil {
		return nil, err
	}

	if _, err := t.DB.Exec("DELETE FROM mail_filter WHERE account_id = ?", b.Account); err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM mail_rules WHERE account_id = ?", b.Account); err != nil {
		return nil, err
	}
	for n, f := range b.Filters {
		if f.Mailbox != 0 {
			if found, err := t.DB.Row("SELECT 1 FROM mailbox WHERE id = ? AND account_id = ?",
				nil, f.Mailbox, b.Account); err != nil || !found {
				return nil, directory.OrNotFound(err, "set filters", "the mailbox")
			}
		}
		if _, err := t.DB.Exec(`INSERT INTO mail_filter (account_id, n, "from", "to", subject,
			mailbox_id, actions, forward) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
			b.Account, n, f.From, f.To, f.Subject, f.Mailbox, f.Actions, f.Forward); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// Rule converts the filter to the equivalent rule.
func (f Filter) Rule() rule.Rule {
	r := rule.Rule{If: rule.Condition{Test: rule.AllOf}}
	contains := func(value string, headers ...string) {
		if value != "" {
			c := rule.Condition{Test: rule.Contains, Headers: headers, Value: value}
			r.If.Of = append(r.If.Of, c)
		}
	}
	contains(f.From, "from")
	contains(f.To, "to", "cc")
	contains(f.Subject, "subject")
	does := func(on bool, a rule.Action) {
		if on {
			r.Then = append(r.Then, a)
		}
	}
	does(f.Discard, rule.Action{Do: rule.Trash})
	does(f.Mailbox != 0 && !f.Discard, rule.Action{Do: rule.FileInto, Mailbox: f.Mailbox})
	does(f.Flag, rule.Action{Do: rule.Flag})
	does(f.Seen, rule.Action{Do: rule.MarkSeen})
	does(f.Forward != "", rule.Action{Do: rule.Forward, Value: f.Forward})
	does(true, rule.Action{Do: rule.Stop})
	return r
}

// asFilter converts a rule to a Filter and reports whether the two are equivalent.
func asFilter(r rule.Rule) (Filter, bool) {
	texts := map[string]string{}
	for _, c := range r.If.Of {
		texts[strings.Join(c.Headers, " ")] = c.Value
	}
	f := Filter{
		From: texts["from"], To: texts["to cc"], Subject: texts["subject"],
		Mailbox: r.Action(rule.FileInto).Mailbox, Forward: r.Action(rule.Forward).Value,
		Flag: r.Does(rule.Flag), Seen: r.Does(rule.MarkSeen), Discard: r.Does(rule.Trash),
	}
	return f, reflect.DeepEqual(f.Rule(), r)
}

// filed returns the mailbox and filing that an account's rules chose. It falls back to INBOX if
// that mailbox no longer exists.
func filed(t *engine.Tx, account int64, filings []Filing) (to Target, f Filing, err error) {
	to = Target{Account: account, Name: Inbox}
	i := slices.IndexFunc(filings, func(f Filing) bool { return f.Account == account })
	if i < 0 {
		return to, Filing{}, nil
	}
	f = filings[i]
	take := func(st *sqlite.Stmt) { to = Target{ID: st.ColumnInt64(0)} }
	switch {
	case f.Trash:
		_, err = t.DB.Row("SELECT id FROM mailbox WHERE account_id = ? AND special_use = ?",
			take, account, string(UseTrash))
	case f.Mailbox != 0:
		_, err = t.DB.Row("SELECT id FROM mailbox WHERE account_id = ? AND id = ?",
			take, account, f.Mailbox)
	}
	return to, f, err
}

// Landing returns the mailbox and flags for an incoming message. Junk goes to the Junk mailbox, if
// there is one; other mail follows the account's rules.
func Landing(t *engine.Tx, account int64, junk bool, filings []Filing) (Target, Filing, error) {
	if !junk {
		return filed(t, account, filings)
	}
	to := Target{Account: account, Name: Inbox}
	_, err := t.DB.Row("SELECT id FROM mailbox WHERE account_id = ? AND special_use = ?",
		func(st *sqlite.Stmt) { to = Target{ID: st.ColumnInt64(0)} }, account, string(UseJunk))
	return to, Filing{}, err
}
