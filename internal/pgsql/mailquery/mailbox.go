package mailquery

import (
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

var errOneMailbox = &pgsql.Error{State: "0A000",
	Message: "in my_email and email, mailbox names only one of the mailboxes that hold a message, so this would leave out copies",
	Hint: "to count or group by mailbox, use the view message; to filter, write mailbox = 'Name', mailbox IN (…) " +
		"or NOT (mailbox = 'Name') on the view itself; the column mailboxes names them all"}

func (v value) seesOneMailbox() bool {
	return v.kind == oneMailbox || slices.ContainsFunc(v.fields, value.seesOneMailbox)
}

// checkKeys refuses to form groups by the mailbox, unless another key gives each message a group of its own.
func (r *rewriter) checkKeys(n syntax.Node, keys []value) {
	identified := map[*relation]bool{}
	for _, key := range keys {
		identified[key.view] = identified[key.view] || key.source == "uid" || key.source == "id"
	}

	if slices.ContainsFunc(keys, func(key value) bool { return key.seesOneMailbox() && !identified[key.view] }) {
		r.refuse(n, errOneMailbox)
	}
}

// namesCopy reports whether two values are only compared to find a copy in another view, as in
// ON a.mailbox = m.mailbox AND a.uid = m.uid. That must find one row for each message.
func namesCopy(x, y value) bool {
	if x.fields != nil {
		return slices.EqualFunc(x.fields, y.fields, namesCopy)
	}
	return !x.seesOneMailbox() && !y.seesOneMailbox() || min(x.kind, y.kind) >= mailboxOfCopy
}

// testAnyCopy makes a test of the mailbox hold if it holds for any copy of the message.
func (r *rewriter) testAnyCopy(t test, values []value) {
	i := slices.IndexFunc(values, value.seesOneMailbox)
	box := values[i]
	_, isBinary := t.node.(*syntax.Binary)

	switch {
	case t.op == "IS" && r.tree.Tokens[t.node.Extent().To-1].Is("NULL"):
	case t.isEquality() && (isBinary || box.fields != nil) && namesCopy(values[0], values[1]):
	case t.negated, !t.isEquality() && !matches.Has(t.op), box.name == nil,
		slices.ContainsFunc(values[i+1:], value.seesOneMailbox):
		r.refuse(t.node, errOneMailbox)
	case t.isForView(i, box):
		box.view.filtered = true
	default:
		r.searchCopies(t.node, box)
	}
}

// isForView reports whether the view evaluates a test of its mailbox itself, and so reads only the named ones.
// The mailbox is the operand i.
func (t test) isForView(i int, box value) bool {
	if !t.reachesViews || t.op != "=" || !box.isViewColumn() || box.view.filtered || i > 0 && len(t.operands) > 2 {
		return false
	}
	if _, quantified := t.node.(*syntax.Quantified); quantified {
		return false
	}

	for j, operand := range t.operands {
		switch operand.(type) {
		case *syntax.Literal, *syntax.Param:
		default:
			if j != i {
				return false
			}
		}
	}
	return true
}

// searchCopies turns a test of a message's mailbox into a search among its copies.
func (r *rewriter) searchCopies(n syntax.Node, box value) {
	const copies = "(SELECT account AS copy_account, id AS copy_id, mailbox AS copy_mailbox FROM mail.message) AS copy"

	account, id := r.keyOf(n, box, "account"), r.keyOf(n, box, "id")
	r.Replace(box.name, "copy_mailbox")
	r.Wrap("EXISTS (SELECT 1 FROM "+copies+" WHERE copy_account = "+account+" AND copy_id = "+id+" AND (", n, "))")
}

// keyOf returns the SQL for another column of the mailbox's message. A subquery may have left it out.
func (r *rewriter) keyOf(n syntax.Node, box value, source string) string {
	mailbox, _ := find(box.in.columns, box.name.Name)
	i := slices.IndexFunc(box.in.columns, func(c column) bool { return c.view == box.view && c.source == source })
	if i < 0 || box.view == nil || mailbox.source == "" {
		r.refuse(n, errOneMailbox)
	}
	return box.in.qualified(box.in.columns[i].name)
}
