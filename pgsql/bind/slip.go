package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file notes the slips that only names and types reveal. See [syntax.Slip].

// slip notes that PostgreSQL refuses a node with an SQLSTATE.
func (b *binder) slip(n syntax.Node, state, problem, cure string) {
	if b.databaseIsPostgreSQL() {
		b.tree.AddSlip(syntax.Slip{Span: n.Extent(), State: state, Problem: problem, Cure: cure})
	}
}

// refuseSlips returns the error for the slips that a tree is known to have, unless its text may have them.
func (env Env) refuseSlips(tree *syntax.Tree) error {
	if env.AllowsSlips {
		return nil
	}
	return slip.Refuse(tree)
}

// repeatSlips gives a key the slips of the result that is spelled like it, so that both are repaired alike.
func (b *binder) repeatSlips(key, result syntax.Node) {
	b.spend(len(b.tree.Slips))
	for _, s := range b.tree.Slips {
		span, isInside := moved(s.Span, result, key)
		if isInside && !slices.ContainsFunc(b.tree.Slips, func(known syntax.Slip) bool { return known.Span == span }) {
			s.Span = span
			b.tree.AddSlip(s)
		}
	}
}

var systemSchemas = syntax.NewKeywords("pg_catalog information_schema pg_temp " + mailview.Schema)

// checkSchema notes a slip if a name of so many parts begins with a schema that does not exist. In
// SELECT id. count(*), that is a mistyped comma, and a column is lost.
func (b *binder) checkSchema(n syntax.Span, parts int) {
	at := n.To - (2*parts - 1)
	if at < n.From || !b.parsedAsPostgreSQL() || !b.databaseIsPostgreSQL() || !b.tree.Tokens[at+1].Is(".") {
		return
	}

	if name := b.tree.Tokens[at].Folded(); !systemSchemas.Has(name) && name != b.tree.Namespace && !b.hasSchema(name) {
		b.tree.AddSlip(syntax.Slip{Span: syntax.Span{From: at, To: at + 2}, State: "3F000", Repair: " ",
			Problem: fmt.Sprintf("schema %.70q does not exist", name), Cure: "omit it, or write a comma for the dot after it"})
	}
}

// catalogTypes are the types of PostgreSQL that are stored as text in queries of the catalogue.
var catalogTypes = syntax.NewKeywords(`aclitem anyarray cardinal_number character_data cid cstring int2vector oidvector
	record refcursor regcollation regconfig regdictionary regnamespace regoper regoperator regprocedure regrole
	sql_identifier tid time_stamp unknown void xid xid8 yes_or_no`)

// checkCatalogType notes a slip if a query of the catalogue casts to a type that nobody has.
func (b *binder) checkCatalogType(n *syntax.Cast) {
	name := strings.TrimRight(n.Type.Name, "[]")
	if !b.databaseIsPostgreSQL() || catalogTypes.Has(name) || strings.HasPrefix(name, "pg_") || strings.HasPrefix(name, "_") {
		return
	}

	if !routine.Builtin(b.Schema, name).Known() && hint.Type(name) == "" && !b.hasOwnType(strings.TrimRight(b.tree.Text(n.Type), "[]")) {
		b.slip(n.Type, "42704", fmt.Sprintf("type %.70q does not exist", name), "correct its name")
	}
}

func (b *binder) hasOwnType(name string) bool {
	defer pgsql.Recover(new(error))
	routine.TypeNamed(b.Schema, name) // it aborts otherwise
	return true
}

// checkWord checks a name that is no column. It may be a function without its parentheses, or a whole row, whose
// use it records for [binder.checkRowUses].
func (b *binder) checkWord(n *syntax.Name) {
	if n.Qualifier != "" {
		return
	}

	s := b.scope
	if i := slices.IndexFunc(s.relations, func(r *relation) bool { return b.isNamed(r, n.Name) }); i >= 0 && s.outputs {
		s.rowUses = append(s.rowUses, columnUse{compound{Span: n.Span}, n.Name, s.relations[i]})
	} else if i < 0 && !n.Quoted && n.Name == "current_database" {
		b.slip(n, "42703", fmt.Sprintf("column %q does not exist", n.Name), "write () after it to call the function")
	}
}

// checkConstant notes a slip if a name that may be a column is in a default or a bound, which have no table.
func (b *binder) checkConstant(n *syntax.Name) {
	if all := b.scope.relations; b.defining && len(all) == 1 && all[0].table != nil && all[0].table.Name == "" {
		b.slip(n, "0A000", fmt.Sprintf("cannot use the column %.70q in a default or a bound", n.Name),
			"write a text in single quotes, and () after a function")
	}
}

// checkSequenceCasts notes a slip if the name of a sequence is cast to a type other than regclass, oid and text.
func (b *binder) checkSequenceCasts(n syntax.Node) {
	c, ok := sqltree.Unparenthesized(n).(*syntax.Cast)
	if !ok || uncast(c) == c {
		return
	}

	if t := types.Named(c.Type.Name); !t.Is(types.RegClass, types.ObjectID) && !t.IsText() {
		b.slip(c.Type, "42704", fmt.Sprintf("type %.70q cannot name a sequence", c.Type.Name), "write regclass")
	}
	b.checkSequenceCasts(c.X)
}

// checkEndOption notes a slip if the fifth argument of regexp_instr is a constant other than 0 and 1. In
// regexp_instr(t, 'o', 1, 1, 2), a 1 too many has moved the number of the match there.
func (b *binder) checkEndOption(c invocation) {
	if c.name != "regexp_instr" || !b.databaseIsPostgreSQL() {
		return
	}

	if option := c.arg(4); !slices.Contains([]int64{0, 1}, types.Int(option.constant)) {
		b.tree.AddSlip(syntax.Slip{Span: option.node.Extent(), State: "22023", Repair: " 1",
			Problem: "the fifth argument of regexp_instr is neither 0 nor 1", Cure: "write 0 for the start of the match, or 1 for its end"})
	}
}

// checkAggregate checks an aggregate that has been assigned to a scope. In RETURNING (SELECT sum(n)), whose FROM
// was forgotten, it would sum up one row.
func (b *binder) checkAggregate(c *syntax.Call, owner *scope) {
	for s := b.scope; s != nil; s = s.outer {
		b.spend(len(s.rowUses))
		s.rowUses = slices.DeleteFunc(s.rowUses, func(u columnUse) bool { return within(u.From, c) })
	}

	isUsed := func(r *relation) bool { return within(r.lastUse, c) }
	for s := owner.outer; s != nil && len(owner.relations) == 0; s = s.outer {
		if s.selection == nil && (within(s.lastUse, c) || slices.ContainsFunc(s.relations, isUsed)) {
			b.slip(c, "42803", c.Name.Name+"() would see only the changed row", "give its query a FROM")
		}
	}
}

// checkRowUses notes the whole rows that a grouped query shows, although a group has several.
func (b *binder) checkRowUses(s *scope) {
	if len(s.rowUses) == 0 {
		return
	}

	keys := syntax.Tokens(strings.Join(s.keySQL, " "))
	isNoKey := func(m match) bool {
		return m.column != nil && !slices.ContainsFunc(keys, func(t syntax.Token) bool { return t.Value() == cmp.Or(m.stored, m.name) })
	}

	for _, u := range s.rowUses {
		b.spend(len(keys) * len(u.owner.columns))
		if !b.groupedByKey(s, u.owner) && slices.ContainsFunc(u.owner.members(), isNoKey) {
			b.slip(u, "42803", fmt.Sprintf("%.70q would stand for any one row of its group", u.name), "name a column, or add it to GROUP BY")
		}
	}
}
