package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// These match the messages of both dialects.
var (
	missingColumn = lazyregexp.New(`^column (?:"(.+?)"|[^" ]+\.(\S+)) .*does not exist|^no such column: (?:"(.+)" - |(?:\S+\.)?(.+)$)| has no column named (.+)$`)
	missingTable  = lazyregexp.New(`^(?:relation|table|view) "(?:.+\.)?(.+)" does not exist|^no such (?:table|view): (?:.+\.)?(.+)$`)
	missingAlias  = lazyregexp.New(`^missing FROM-clause entry for table "(.+)"`)
	missingCall   = lazyregexp.New(`^function (?:\S+\.)?([^(]+)\(.* does not exist|^no such function: (.+)$`)
)

// ofName returns the advice for a name that does not exist.
func (a adviser) ofName() string {
	if name := a.match(missingColumn); name != "" {
		return a.ofColumn(name)
	}
	if name := a.match(missingTable); name != "" && a.Hint == "" {
		return a.ofTable(name)
	}
	if name := a.match(missingAlias); name != "" {
		return a.ofAlias(name)
	}
	if name := a.match(missingCall); name != "" {
		return a.ofFunction(name)
	}
	return ""
}

const (
	ownSchemas = ` WHERE table_schema NOT IN ('pg_catalog', 'information_schema')`
	ownTables  = ` WHERE l.schema = 'main' AND l.type <> 'shadow' AND l.name NOT LIKE 'sqlite\_%' ESCAPE '\'
		AND l.name NOT LIKE 'trivet\_%' ESCAPE '\'`
)

// tables returns the names of a database's tables and views.
func (a adviser) tables(database string) []string {
	if database == storage.MailDatabase {
		return mailViews()
	}
	return firsts(a.in.Query(database, "SELECT table_name FROM information_schema.tables"+ownSchemas,
		"SELECT l.name FROM pragma_table_list l"+ownTables))
}

func mailViews() (names []string) {
	for _, view := range storage.MailViews() {
		names = append(names, view.Name)
	}
	return names
}

func firsts(rows [][]string) (texts []string) {
	for _, row := range rows {
		texts = append(texts, row[0])
	}
	return texts
}

// columns returns pairs of a column and its table: first those of the tables that the statement names.
func (a adviser) columns() (named, others [][]string) {
	var all [][]string
	if a.Database != storage.MailDatabase {
		all = a.in.Query(a.Database, "SELECT column_name, table_name FROM information_schema.columns"+ownSchemas,
			"SELECT c.name, l.name FROM pragma_table_list l, pragma_table_info(l.name) c"+ownTables)
	}

	own := len(all)
	for _, view := range storage.MailViews() {
		for _, c := range view.Columns {
			all = append(all, []string{c.Name, view.Name})
		}
	}

	words := map[string]bool{}
	for _, t := range a.tokens {
		words[strings.ToLower(t.Value())] = true
	}

	for i, pair := range all {
		isVisible := i < own || a.Database == storage.MailDatabase
		if words[strings.ToLower(pair[1])] && (isVisible || words[mailview.Schema]) {
			named = append(named, pair)
		} else if isVisible {
			others = append(others, pair)
		}
	}
	return named, others
}

func (a adviser) ofColumn(name string) string {
	named, others := a.columns()
	of := func(pairs [][]string, column string) string {
		return a.written(pairs[slices.Index(firsts(pairs), column)][1])
	}

	isQuoted := slices.ContainsFunc(a.tokens, func(t syntax.Token) bool { return t.Kind == syntax.Quoted && t.Value() == name })
	switch near := nearest(name, firsts(named)); {
	case near != "" && near != name:
		return fmt.Sprintf("Perhaps you meant the column %s of %s", a.written(near), of(named, near)) + a.onQuotes(near)
	case near != "":
		return fmt.Sprintf("that is a column of %s; write the name or alias of that table before it", of(named, near))
	case a.isResult(name):
		return a.written(name) + " names a result, which this clause cannot use; repeat its expression"
	case slices.Contains(firsts(others), name):
		return fmt.Sprintf("that is a column of %s; join that table", of(others, name))
	case isQuoted:
		return "double quotes are for names; write a text in single quotes: " + syntax.QuoteText(name)
	case a.isComparedWith(name):
		return "if you meant a text, write it in single quotes"
	}
	return ""
}

func (a adviser) follows(word, name string) bool {
	for i, t := range a.tokens {
		if strings.EqualFold(t.Value(), name) && a.at(i-1).Is(word) && !a.at(i+1).Is(".") {
			return true
		}
	}
	return false
}

func (a adviser) isResult(name string) bool       { return a.follows("AS", name) }
func (a adviser) isComparedWith(name string) bool { return a.follows("=", name) }

// written returns a name as it must be written in the dialect.
func (a adviser) written(name string) string {
	if a.PostgreSQL && name != strings.ToLower(name) {
		return syntax.QuoteName(name)
	}
	return syntax.Identifier(name)
}

// onQuotes returns the end of a proposal of a name that needs quotes, or "".
func (a adviser) onQuotes(name string) string {
	if a.written(name) == name {
		return ""
	}
	return "; type the double quotes too"
}

// maxSearched limits the other databases in which a table is looked for.
const maxSearched = 20

func (a adviser) ofTable(name string) string {
	near := nearest(name, a.tables(a.Database))
	switch {
	case near == name:
		return "write " + a.written(near) + " without a schema or a database before it"
	case strings.EqualFold(near, name):
		return "Perhaps you meant the table " + a.written(near) + a.onQuotes(near)
	}

	var hints []string
	if near != "" {
		hints = append(hints, "Perhaps you meant the table "+a.written(near)+a.onQuotes(near))
	}
	if view := nearest(name, mailViews()); a.Database != storage.MailDatabase && (strings.EqualFold(view, name) || view != "" && near == "") {
		hints = append(hints, "for your mail, write "+mailview.Schema+"."+view)
	}
	if found := a.databasesWith(name); found != nil {
		hints = append(hints, fmt.Sprintf("a table of this name is in the database %s; open that one", strings.Join(found, " and in ")))
	}
	return strings.Join(hints, "; ")
}

// databasesWith returns the other databases that have a table.
func (a adviser) databasesWith(table string) (found []string) {
	others := slices.DeleteFunc(a.in.Names(), func(name string) bool {
		return name == a.Database || name == storage.MailDatabase || name == mailview.PostgreSQLDatabase
	})

	for _, database := range others[:min(len(others), maxSearched)] {
		if slices.ContainsFunc(a.tables(database), func(name string) bool { return strings.EqualFold(name, table) }) {
			found = append(found, database)
		}
	}
	return found
}

// ofAlias returns the advice for a name before a dot that means no table of FROM.
func (a adviser) ofAlias(name string) string {
	var visible []string
	for i, t := range a.tokens {
		if !beforeTable.Has(a.at(i - 1).Text) {
			continue
		}

		alias := a.at(i + 1)
		if alias.Is("AS") {
			alias = a.at(i + 2)
		}

		switch {
		case alias.Kind != syntax.Word || syntax.Reserved(alias.Text) || syntax.ReservedInPostgreSQL(alias.Text):
			visible = append(visible, t.Folded())
		case t.Folded() == name:
			return fmt.Sprintf("the table has the alias %s here; write that before the dot", alias.Text)
		default:
			visible = append(visible, alias.Folded())
		}
	}

	if near := nearest(name, visible); near != "" && near != name {
		return "Perhaps you meant the table " + a.written(near)
	}
	return "add the table to FROM, or write the name of one that is there"
}

// boundFunctions are those of PostgreSQL that the binder translates without the catalogue.
const boundFunctions = "coalesce nullif greatest least count now extract nextval currval setval"

// Functions returns the names of the functions that a postgresql database has built in.
func Functions() []string { return append(pgfunc.Names(), strings.Fields(boundFunctions)...) }

func (a adviser) ofFunction(name string) string {
	names := firsts(a.in.Query(a.Database, "SELECT proname FROM pg_proc WHERE pronamespace <> 'pg_catalog'::regnamespace",
		"SELECT name FROM pragma_function_list WHERE name GLOB '[a-z]*' AND name NOT GLOB '"+builtin.Prefix+"*'"))
	if a.PostgreSQL {
		names = append(names, Functions()...)
	}
	if slices.Contains(names, name) { // the arguments are wrong
		return ""
	}

	hint := a.ofForeignFunction(name)
	if near := nearest(name, names); hint == "" && near != "" {
		return "Perhaps you meant the function " + a.written(near)
	}
	return hint
}

// maxName is the length in bytes of the longest name that is compared.
const maxName = 128

// nearest returns the candidate that a name is most likely a slip for, or "" if none is near.
func nearest(name string, candidates []string) (best string) {
	if slices.Contains(candidates, name) {
		return name
	}

	least := min((len(name)+1)/3, 3) + 1
	for _, candidate := range candidates {
		if len(name) > maxName || len(candidate) > maxName {
			continue
		}
		if d := distance(name, candidate); d < least || d == least && best != "" && isLikelier(candidate, best) {
			best, least = candidate, d
		}
	}
	return best
}

// isLikelier decides between two names that are equally near. People omit letters more often than they add them, so
// cout means count, and not cot.
func isLikelier(a, b string) bool { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) < 0 }

var separators = strings.NewReplacer("_", "", " ", "", "-", "")

// distance counts the slips between two names. Case and separators do not count, and swapped letters count once.
func distance(a, b string) int {
	a, b = separators.Replace(strings.ToLower(a)), separators.Replace(strings.ToLower(b))
	d := levenshtein.ComputeDistance(a, b)
	if d == 2 && slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b)))) {
		return 1
	}
	return d
}
