// Package mailquery makes a statement on the mail views mean what it says, or refuses it.
//
// The views my_email and email have one row for a message, and its column mailbox names one of the mailboxes that
// hold it. A test of that column must hold for any copy, and what would see only the one is refused.
//
// In SQLite's SQL, the package also makes addresses compare without case, and refuses to take a time for a number.
// That also holds for the dates in a user's tables. In PostgreSQL's, the types see to both.
package mailquery

import (
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Column describes a column of a mail view or of a user's table.
type Column struct {
	Name   string
	IsTime bool
	// HoldsDates, if set, decides whether a user's column with IsTime has dates as text. It is asked only before a refusal.
	HoldsDates func() bool
	// IsText says that the column converts a number to text, so that it compares well with a year.
	IsText bool
}

// Views says how a statement names the mail views.
type Views struct {
	// Columns returns the columns of a view, or nil if there is none of that name.
	Columns func(view string) []Column
	// Bare is set in the database mail, where a view needs no schema.
	Bare bool
	// Tables, if set, returns the columns of a user's table, or nil.
	Tables func(name string) []Column
	// Argument, if set, returns the value of a parameter by its text and its number, or nil.
	Argument func(text string, number int) any
}

// NamesMailbox reports whether SQL in lower case can use the column mailbox of my_email or email.
func NamesMailbox(sql string) bool {
	return strings.Contains(sql, "email") && (strings.Contains(sql, "mailbox") || strings.Contains(sql, "group"))
}

// NamesSchema reports whether SQL in lower case has the schema of the mail views before a dot.
func NamesSchema(sql string) bool {
	for found := true; found; {
		if _, sql, found = strings.Cut(sql, mailview.Schema); strings.HasPrefix(strings.TrimLeft(sql, "\"`] \t\r\n"), ".") {
			return true
		}
	}
	return false
}

// Rewrite returns the SQL to run in place of a statement, which is mostly its source.
func (v Views) Rewrite(tree *syntax.Tree) (sql string, err error) {
	defer pgsql.Recover(&err)

	verbatim := *tree
	verbatim.Noise = nil
	r := &rewriter{Views: v, Writer: syntax.NewWriter(&verbatim), tree: tree}
	r.statement(tree.Root, &scope{})
	return r.String(), nil
}

// rewriter makes one pass over a statement. It fails through [pgsql.Abort].
type rewriter struct {
	Views
	*syntax.Writer
	tree *syntax.Tree
	work int // see [rewriter.spend]
}

// maxWork limits the columns that one statement copies or searches. Nested stars multiply them.
const maxWork = 20_000_000

func (r *rewriter) spend(work int) {
	if r.work += work; r.work > maxWork {
		pgsql.Abort(pgsql.Errorf("54001", "the statement is too complex"))
	}
}

// refuse aborts with an error at a node.
func (r *rewriter) refuse(n syntax.Node, err error) {
	placed := *err.(*pgsql.Error)
	placed.Offset = r.tree.Tokens[n.Extent().From].Pos + 1
	pgsql.Abort(&placed)
}

// statement examines a statement, and returns the columns of its result.
func (r *rewriter) statement(n syntax.Node, outer *scope) []column {
	switch n := n.(type) {
	case *syntax.Query:
		return r.query(n, outer)
	case *syntax.Change:
		return r.change(n, outer)
	case *syntax.Explain:
		r.statement(n.Statement, outer)
	case *syntax.Definition:
		if n.Query != nil {
			r.query(n.Query, outer)
		}
	}
	return nil
}
