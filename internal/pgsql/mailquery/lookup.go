package mailquery

import (
	"fmt"
	"slices"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql/syntax"
)

// An index of a user's table heeds case, so it cannot find an address, and SQLite builds no second one on its column.
// That matters where the table must be read for each message: on the right of a LEFT JOIN, and in a subquery. There a
// further condition gives the index the table's own spellings of the address, from a copy that SQLite does index.

// amongSpellings is that condition. seems_many has one row, but SQLite expects enough to index the next relation.
const amongSpellings = ` AND %[1]s IN (WITH RECURSIVE seems_many (only_row) AS (SELECT 1 UNION ALL SELECT only_row FROM seems_many WHERE only_row = 0),` +
	` spellings AS MATERIALIZED (SELECT %[1]s AS own_spelling FROM %[2]s)` +
	` SELECT own_spelling FROM seems_many CROSS JOIN spellings WHERE %[3]s = %[4]s)`

// lookUpSpellings adds that condition to a conjunct, if it needs one.
func (r *rewriter) lookUpSpellings(t test, values []value, s *scope) {
	if _, isBinary := t.node.(*syntax.Binary); !isBinary || t.op != "=" && t.op != "==" || r.Bare {
		return
	}

	i := slices.IndexFunc(values, func(v value) bool { return v.kind == address && v.in != nil })
	if i < 0 {
		return
	}

	own := r.tableOf(t.operands[1-i], s)
	at := slices.Index(s.relations, values[i].in)
	if own == nil || own.from == "" || at >= 0 && (!own.optional || at > slices.Index(s.relations, own)) {
		return
	}

	key, spelling := r.tree.Text(t.operands[1-i]), "spellings.own_spelling"
	if !r.tree.PostgreSQL {
		spelling += " COLLATE " + mailview.AddressCollation
	}
	r.Wrap("", t.node, fmt.Sprintf(amongSpellings, key, own.from, spelling, r.tree.Text(t.operands[i])))
}

// tableOf returns the relation of s of which an expression is a column, or nil.
func (r *rewriter) tableOf(n syntax.Node, s *scope) *relation {
	name, ok := n.(*syntax.Name)
	if !ok {
		return nil
	}

	v, found := r.lookUpIn(name, &scope{relations: s.relations})
	if !found && name.Qualifier == "" && len(s.relations) == 1 && s.relations[0].open {
		return s.relations[0]
	}
	return v.in
}
