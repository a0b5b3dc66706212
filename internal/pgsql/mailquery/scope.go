package mailquery

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// kind says which rules apply to a value.
type kind int

const (
	plain kind = iota
	address
	moment
	mailboxOfCopy // in a view that has a row for each copy
	oneMailbox    // of the mailboxes that hold a message, or text that is made of it
)

// value describes an expression.
type value struct {
	kind   kind
	view   *relation // the mail view from which it comes, if it is known
	source string    // the column of that view that it shows unchanged, or ""

	// name is the reference to a column within the expression, and in its relation. Both may be nil.
	name *syntax.Name
	in   *relation

	fields []value // of a row, or of a subquery with several columns

	holdsDates func() bool // see [Column.HoldsDates]
	converts   bool        // it is a column of times that takes '2026' for a number
}

// passedOn returns the value of an expression that gives v unchanged, but is no column.
func (v value) passedOn() value { return value{kind: v.kind, holdsDates: v.holdsDates} }

// isDate reports whether the value is a date in text. That may take a query.
func (v value) isDate() bool { return v.kind == moment && (v.holdsDates == nil || v.holdsDates()) }

// isViewColumn reports whether the value is a column of a mail view in its own FROM.
func (v value) isViewColumn() bool { return v.source != "" && v.in == v.view }

type column struct {
	name string
	value
}

// relation is an item of FROM.
type relation struct {
	name     string // as written; empty for a subquery without an alias
	columns  []column
	open     bool // it has further columns, as a user's table does
	filtered bool // the view itself evaluates a test of its mailbox

	isOwn    bool   // it is a user's table or view
	from     string // the SQL that names such a one in FROM
	optional bool   // it is on the right of a LEFT JOIN
}

// qualified returns the SQL for a column.
func (t *relation) qualified(column string) string {
	if t.name == "" {
		return syntax.QuoteName(column)
	}
	return syntax.QuoteName(t.name) + "." + syntax.QuoteName(column)
}

// scope has the names that a query brings.
type scope struct {
	outer     *scope
	tables    map[string][]column // of WITH
	relations []*relation
	aliases   []column
	outerJoin bool
	hasStar   bool // its result has the columns of all relations

	// merged has the table that a bare name stands for, once [rewriter.joinOn] has replaced a USING.
	merged map[string]*relation
}

// unknown stands for the columns of a user's table in a list of columns.
const unknown = "*"

func find(columns []column, name string) (value, bool) {
	i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.name, name) })
	if i < 0 {
		return value{}, false
	}
	return columns[i].value, true
}

var errUnqualified = &pgsql.Error{State: "42702", Message: "the column mailbox may be that of a mail view or of another table",
	Hint: "write the name of its table before it"}

// lookUp returns the column that a name refers to. A user's table may hide a column of an outer query.
func (r *rewriter) lookUp(n *syntax.Name, s *scope) value {
	mayBeHidden := false
	for ; s != nil; s = s.outer {
		v, found := r.lookUpIn(n, s)
		switch {
		case found && mayBeHidden && v.kind == oneMailbox:
			r.refuse(n, errUnqualified)
		case found && mayBeHidden && (!r.tree.PostgreSQL || v.kind != address): // in PostgreSQL's SQL, the kind address changes no answer
			return value{}
		case found:
			return v
		}
		mayBeHidden = mayBeHidden || n.Qualifier == "" && slices.ContainsFunc(s.relations, func(t *relation) bool { return t.open })
	}
	return value{}
}

func (r *rewriter) lookUpIn(n *syntax.Name, s *scope) (value, bool) {
	if t := s.merged[strings.ToLower(n.Name)]; t != nil && n.Qualifier == "" {
		r.Replace(n, t.qualified(n.Name))
		return value{}, true
	}

	for _, t := range s.relations {
		if n.Qualifier != "" && !strings.EqualFold(n.Qualifier, t.name) {
			continue
		}

		r.spend(1 + len(t.columns))
		if v, found := find(t.columns, n.Name); found || n.Qualifier != "" {
			v.name, v.in = n, t
			return v, true
		}
	}

	if n.Qualifier != "" {
		return value{}, false
	}

	r.spend(len(s.aliases))
	v, found := find(s.aliases, n.Name)
	v.name, v.in = nil, nil
	return v, found
}

// table returns the relation for the name of a table, of a view, or of an entry of WITH.
func (r *rewriter) table(n *syntax.Name, s *scope) *relation {
	name := strings.ToLower(n.Name)
	for ; s != nil && n.Qualifier == ""; s = s.outer {
		if columns, found := s.tables[name]; found {
			return derived(n.Name, columns)
		}
	}

	t := &relation{name: n.Name}
	if r.Bare || strings.EqualFold(n.Qualifier, mailview.Schema) {
		for _, c := range r.Columns(name) {
			t.columns = append(t.columns, column{c.Name, value{kind: kindOf(name, c), view: t, source: c.Name, converts: c.IsTime}})
		}
	}

	t.isOwn = t.columns == nil
	if t.isOwn && r.Tables != nil && (n.Qualifier == "" || strings.EqualFold(n.Qualifier, "main")) {
		t.columns = ownColumns(r.Tables(name))
	}
	t.open = t.columns == nil
	return t
}

func ownColumns(all []Column) (columns []column) {
	for _, c := range all {
		var v value
		if c.IsTime {
			v = value{kind: moment, holdsDates: c.HoldsDates, converts: !c.IsText}
		}
		columns = append(columns, column{c.Name, v})
	}
	return columns
}

func kindOf(view string, c Column) kind {
	switch {
	case c.IsTime:
		return moment
	case mailview.IsAddress(c.Name):
		return address
	case c.Name != "mailbox":
		return plain
	case view == "email", view == "my_email":
		return oneMailbox
	}
	return mailboxOfCopy
}

// derived returns the relation for the result of a query.
func derived(name string, columns []column) *relation {
	_, open := find(columns, unknown)
	return &relation{name: name, columns: columns, open: open}
}

// renamed returns a copy of columns whose first ones have the given names.
func renamed(columns []column, names []string) []column {
	columns = slices.Clone(columns)
	for i, name := range names {
		if i == len(columns) || columns[i].name == unknown { // the places of the others are not known
			break
		}
		columns[i].name = name
	}
	return columns
}
