package dialect

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Bookkeeping reports whether a name is that of an object which Trivet keeps for itself.
func Bookkeeping(name string) bool {
	const prefix = "trivet_"
	return len(name) >= len(prefix) && strings.EqualFold(name[:len(prefix)], prefix)
}

// unparsed are the statements that the parser leaves to SQLite, and that PostgreSQL has too.
var unparsed = syntax.NewKeywords("SAVEPOINT RELEASE ANALYZE VACUUM REINDEX")

// RefuseSQLite returns PostgreSQL's error for a statement that uses syntax or tables which only
// SQLite has, or that names a [Bookkeeping] object. The parser reads both dialects.
func RefuseSQLite(tree *syntax.Tree) error {
	s := statement{Tree: tree}
	d, _ := tree.Root.(*syntax.Definition)
	s.defines = d != nil
	for i, t := range tree.Tokens {
		if err := s.refuse(i); err != nil {
			err.Offset = t.Pos + 1
			return err
		}
	}
	verb := syntax.Verb(tree.Source)
	switch {
	case tree.Root == nil && verb != "" && !unparsed.Has(verb):
		return unknownVerb(tree.Tokens[0])
	case d != nil && d.Trigger != nil && d.Trigger.Body != nil:
		return &pgsql.Error{State: "42601", Message: `syntax error at or near "BEGIN"`,
			Hint: "write a function, and CREATE TRIGGER … EXECUTE FUNCTION"}
	case tree.Params > 0 && !slices.ContainsFunc(tree.Tokens, numbered):
		return &pgsql.Error{State: "42601", Message: `syntax error at or near "?"`,
			Hint: "write parameters as $1, $2 and so on"}
	}
	return nil
}

func numbered(t syntax.Token) bool { return t.Kind == syntax.Parameter && len(t.Text) > 1 }

func onlySQLite(t syntax.Token) *pgsql.Error {
	err := pgsql.Errorf("42601", "syntax error at or near %.40q", t.Text)
	err.Hint = "this database has the dialect postgresql, and takes no SQL of SQLite; for that, add a database with --dialect sqlite"
	return err
}

var sqliteVerbs = syntax.NewKeywords("PRAGMA ATTACH DETACH CREATE")

// unknownVerb returns the error for a statement that begins with t, and that PostgreSQL lacks.
func unknownVerb(t syntax.Token) *pgsql.Error {
	err := onlySQLite(t)
	err.Offset = t.Pos + 1
	if !sqliteVerbs.Has(t.Text) {
		err.Hint = ""
	}
	return err
}

type statement struct {
	*syntax.Tree
	defines bool // it is DDL
}

// at returns a token, or an empty one beyond either end.
func (s statement) at(i int) syntax.Token {
	if i < 0 || i >= len(s.Tokens) {
		return syntax.Token{}
	}
	return s.Tokens[i]
}

var (
	systemTables = syntax.NewKeywords(`sqlite_master sqlite_schema sqlite_temp_master
		sqlite_temp_schema sqlite_sequence sqlite_stat1 sqlite_stat4`)
	beforeTables = syntax.NewKeywords("FROM JOIN")
	collations   = syntax.NewKeywords("NOCASE RTRIM BINARY")
)

// refuse returns the error for token i, or nil.
func (s statement) refuse(i int) *pgsql.Error {
	before, t := s.at(i-1), s.at(i)
	if t.Kind == syntax.Word || t.Kind == syntax.Quoted {
		switch name := namespace.Bare(t.Value()); {
		case Bookkeeping(name):
			return pgsql.Errorf("42939", "names that begin with trivet_ are reserved: %.70q", name)
		case systemTables.Has(name),
			beforeTables.Has(before.Text) && strings.HasPrefix(strings.ToLower(name), "pragma_"):
			return pgsql.Errorf("42P01", "relation %.70q does not exist", name)
		case before.Is("COLLATE") && collations.Has(name):
			return pgsql.UnknownCollation(strings.ToLower(name))
		}
	}
	switch {
	case t.Is("=="):
		return pgsql.Errorf("42883", "operator does not exist: ==")
	case t.Kind == syntax.Quoted && t.Text[0] == '`',
		t.Kind == syntax.Number && len(t.Text) > 1 && t.Text[1]|0x20 == 'x',
		t.Is(",") && s.at(i-2).Is("LIMIT"),
		t.Kind == syntax.Word && s.isSQLiteKeyword(i):
		return onlySQLite(t)
	}
	return nil
}

var (
	resolutions = syntax.NewKeywords("ROLLBACK ABORT FAIL IGNORE REPLACE")
	lockModes   = syntax.NewKeywords("DEFERRED IMMEDIATE EXCLUSIVE")
	predicates  = syntax.NewKeywords(`NULL TRUE FALSE UNKNOWN DISTINCT DOCUMENT NORMALIZED NFC NFD
		NFKC NFKD`)
)

// isSQLiteKeyword reports whether word i begins or continues a phrase that only SQLite has.
func (s statement) isSQLiteKeyword(i int) bool {
	before, next := s.at(i-1), s.at(i+1)
	switch strings.ToUpper(s.at(i).Text) {
	case "OR":
		return (before.Is("INSERT") || before.Is("UPDATE")) && resolutions.Has(next.Text)
	case "CONFLICT":
		return before.Is("ON") && resolutions.Has(next.Text)
	case "REPLACE":
		return next.Is("INTO")
	case "AUTOINCREMENT":
		return before.Is("KEY") || before.Is("ASC") || before.Is("DESC")
	case "WITHOUT":
		return next.Is("ROWID")
	case "STRICT":
		return before.Is(")") && s.at(1).Is("TABLE") && (next.Kind != syntax.Word)
	case "INDEXED":
		return next.Is("BY") || before.Is("NOT") && s.at(i-2).Kind == syntax.Word && endsOperand(s.at(i-2))
	case "BEGIN":
		return i == 0 && lockModes.Has(next.Text)
	case "GLOB", "REGEXP", "MATCH":
		return next.Kind == syntax.String || numbered(next)
	case "IS":
		if next.Is("NOT") {
			next = s.at(i + 2)
		}
		return !s.at(0).Is("COMMENT") && !predicates.Has(next.Text)
	case "NOT":
		return !s.defines && next.Is("NULL") && endsOperand(before)
	}
	return false
}

// continuing are words that are not reserved in SQLite, and that an operand follows.
var continuing = syntax.NewKeywords("BY LIKE ILIKE OFFSET FIRST NEXT ZONE FOR")

// endsOperand reports whether an operand can end with t, so that an operator may follow.
func endsOperand(t syntax.Token) bool {
	switch t.Kind {
	case syntax.End:
		return false
	case syntax.Word:
		return !syntax.Reserved(t.Text) && !continuing.Has(t.Text)
	case syntax.Symbol:
		return t.Is(")") || t.Is("]")
	}
	return true
}
