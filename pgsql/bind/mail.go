package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/mailquery"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file has the rules for comparing and matching the columns of the mail views.

// ForMailViews returns a statement of a postgresql database after [mailquery.Views.Rewrite]. In other databases,
// storage rewrites the translation.
func (env Env) ForMailViews(tree *syntax.Tree) (*syntax.Tree, error) {
	if !tree.PostgreSQL || env.Mail == nil || env.Schema == nil || env.Schema.Path.Exists(mailview.Schema) { // that hides the views
		return tree, nil
	}
	if lower := strings.ToLower(tree.Source); !mailquery.NamesSchema(lower) && !(env.inMail() && mailquery.NamesMailbox(lower)) {
		return tree, nil
	}

	sql, err := mailquery.Views{Columns: env.mailColumns, Bare: env.inMail()}.Rewrite(tree)
	if err != nil || sql == tree.Source {
		return tree, err
	}
	return syntax.ParseInSchema(sql, tree.Namespace)
}

func (env Env) mailColumns(view string) (columns []mailquery.Column) {
	if t := env.Mail(view); t != nil {
		for _, c := range t.Columns {
			columns = append(columns, mailquery.Column{Name: c.Name})
		}
	}
	return columns
}

func (v value) isAddress() bool { return v.address }

// compareAsAddresses makes a comparison of converted values ignore case, if one is an address of a mail view.
func (b *binder) compareAsAddresses(values []value) {
	if values[0].node == nil || !slices.ContainsFunc(values, value.isAddress) {
		return
	}

	// Most views have addresses in lower case, and an index on lower(email) needs the binary order.
	collation := "BINARY"
	for _, v := range values {
		if v.envelope || !v.address && (v.node == nil || !b.isLowerCall(v.node)) {
			collation = mailview.AddressCollation
		}
	}
	b.Wrap("(", values[0].node, ") COLLATE "+collation)
}

func (b *binder) isLowerCall(n syntax.Node) bool {
	c, ok := unparenthesized(n).(*syntax.Call)
	return ok && c.Name.Name == "lower"
}

// caselessOperators are the operators that ignore case, by those that heed it.
var caselessOperators = map[string]string{"~~": "~~*", "~": "~*"}

// matchOperator returns the operator with which x is matched, for one that a statement names.
func (b *binder) matchOperator(name string, x value) string {
	caseless, ok := caselessOperators[name]
	if ok && (x.address || b.MailDefault && name == "~~" && !x.Is(types.Bytea)) {
		return caseless
	}
	return name
}

// likeInMail binds LIKE or ILIKE in the database mail, where the search index can narrow it. args are the text, the
// pattern, and perhaps the escape character.
func (b *binder) likeInMail(n syntax.Node, name string, args []value) value {
	m := b.overload(n, name, args)
	sqls := b.sqls(args)
	if b.MailDefault && len(args) == 2 && !args[0].Is(types.Bytea) {
		sqls[1] = withLiteralBackslashes(sqls[1])
	}

	sql := m.Expand(sqls, b.zoneSQL())
	if args[0].column && args[0].IsText() && !slices.ContainsFunc(args[1:], b.mayChange) {
		pattern := b.sql(args[1])
		if len(args) > 2 {
			pattern = "replace(" + pattern + ", " + sqls[2] + ", '%')"
		}
		sql = "(" + sql + " AND " + mailview.MayMatch + "(" + sqls[0] + ", " + pattern + "))"
	}
	return b.rules.resultOf(n, m, sql)
}

// mayChange reports whether an expression may have another value when it is evaluated again.
func (b *binder) mayChange(v value) bool {
	return b.hasEffect(v.node) || v.constant == nil && strings.Contains(b.sql(v), "random")
}

// withLiteralBackslashes returns the SQL for a pattern in which a backslash escapes only %, _ and itself. Any other
// stands for itself, as in SQLite, or special_use LIKE '\Sent' would find nothing.
func withLiteralBackslashes(pattern string) string {
	const pair = "char(65535)" // which is no character
	for _, step := range [][2]string{{`'\\'`, pair}, {`'\'`, `'\\'`}, {`'\\%'`, `'\%'`}, {`'\\_'`, `'\_'`}, {pair, `'\\'`}} {
		pattern = "replace(" + pattern + ", " + step[0] + ", " + step[1] + ")"
	}
	return pattern
}

// checkStart refuses a negative start of substr in the default dialect of mail. In SQLite's, that counts from the end.
func (b *binder) checkStart(c invocation) {
	start, _ := c.arg(1).constant.(int64)
	if b.MailDefault && start < 0 && (c.name == "substr" || c.name == "substring") {
		b.check(c, &pgsql.Error{State: "22011", Message: "a negative start does not count from the end of the text",
			Hint: "write right(text, 4) for the last four characters"})
	}
}
