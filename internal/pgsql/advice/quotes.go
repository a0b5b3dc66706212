package advice

import (
	"cmp"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
)

const whyQuotes = "a name with capitals, spaces or signs needs them"

// A spelling is a run of tokens that spells a name which needs double quotes, such as E-Mail or Umsatz 2026.
type spelling struct {
	name     string
	from, to int // tokens
}

// ofQuotes returns the advice for names, as imports make them, that the statement has without their double quotes.
func (a adviser) ofQuotes() string {
	missing := cmp.Or(a.match(missingColumn), a.match(missingTable), a.match(missingAlias))
	if missing == "" && !a.isSyntaxError() {
		return ""
	}

	found := a.spellings()
	hasMissing := func(s spelling) bool {
		return slices.ContainsFunc(a.tokens[s.from:s.to], func(t syntax.Token) bool { return strings.EqualFold(t.Text, missing) })
	}
	if !slices.ContainsFunc(found, hasMissing) && !a.mendsSyntax(found) {
		return ""
	}

	var names []string
	for _, s := range found {
		if quoted := syntax.QuoteName(s.name); !slices.Contains(names, quoted) {
			names = append(names, quoted)
		}
	}
	return "write " + strings.Join(names, " and ") + " with the double quotes; " + whyQuotes
}

// spellings returns the names of tables and columns that the statement has without the quotes that they need.
func (a adviser) spellings() (found []spelling) {
	named, others := a.columns()
	tables := a.tables(a.Database)
	names := slices.Concat(tables, firsts(named))
	for _, pair := range others { // a table of several words is not among the named ones
		if strings.Contains(strings.ToLower(a.statement), strings.ToLower(pair[1])) {
			names = append(names, pair[0])
		}
	}

	plain := map[string]bool{}
	for _, name := range names {
		plain[name] = a.written(name) == name
	}
	names = slices.DeleteFunc(names, func(name string) bool { return plain[name] || plain[strings.ToLower(name)] })
	slices.SortStableFunc(names, func(a, b string) int { return len(b) - len(a) })

	for i := 0; i < len(a.tokens); i++ {
		for _, name := range names {
			if end := a.endOfName(i, name); end > 0 {
				found = append(found, spelling{name, i, end})
				i = end - 1
				break
			}
		}
	}
	return found
}

// endOfName returns the end of the tokens from i on that spell a name, or 0.
func (a adviser) endOfName(i int, name string) int {
	start := a.tokens[i].Pos
	end := start + len(name)
	if end > len(a.statement) || !strings.EqualFold(a.statement[start:end], name) {
		return 0
	}

	last := slices.IndexFunc(a.tokens[i:], func(t syntax.Token) bool { return t.End() >= end })
	if last < 0 || a.tokens[i+last].End() != end {
		return 0
	}

	// Order in ORDER BY, Date in date(x) and the number 2026 are meant as they stand.
	next := a.at(i + 1)
	if last == 0 && (a.tokens[i].Kind != syntax.Word || next.Is("BY") || next.Is("(") && !beforeTable.Has(a.at(i-1).Text)) {
		return 0
	}
	return i + last + 1
}

// mendsSyntax reports whether quoting some names removes a syntax error.
func (a adviser) mendsSyntax(found []spelling) bool {
	if !a.isSyntaxError() || found == nil {
		return false
	}

	quoted := a.statement
	for _, s := range slices.Backward(found) {
		quoted = quoted[:a.tokens[s.from].Pos] + syntax.QuoteName(s.name) + quoted[a.tokens[s.to-1].End():]
	}

	parse := syntax.Parse
	if a.PostgreSQL {
		parse = syntax.ParsePostgreSQL
	}
	tree, err := parse(quoted)
	return err == nil && tree.Root != nil
}
