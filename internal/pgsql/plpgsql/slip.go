package plpgsql

import (
	"iter"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// allowsSlips reports whether a query that the frame runs is one that an earlier release may have stored.
func (f *frame) allowsSlips(q *query) bool {
	return q.ofTrigger || f.Routine == nil || !f.RefusesSlips
}

// trees yields the queries of a body that can be parsed, with their trees.
func (p *parser) trees() iter.Seq2[*query, *syntax.Tree] {
	return func(yield func(*query, *syntax.Tree) bool) {
		for _, q := range p.queries {
			if tree, err := syntax.ParsePostgreSQL(q.text); err == nil && !yield(q, tree) {
				return
			}
		}
	}
}

// RefuseSlips returns the error for the first slip in the grammar of a body, with its offset there.
func RefuseSlips(r *routine.Routine) (err error) {
	defer pgsql.Recover(&err)
	parse(r).refuseSlips()
	return nil
}

// otherVerbs begin the further statements that PostgreSQL takes in a body in SQL.
var otherVerbs = syntax.NewKeywords(`ANALYSE CHECKPOINT CLOSE CLUSTER COPY DEALLOCATE DECLARE DISCARD EXECUTE EXPLAIN FETCH
	MOVE PREPARE SHOW VACUUM`)

func (p *parser) refuseSlips() {
	for _, d := range p.declarations {
		if strings.HasSuffix(d.typeName, ",") {
			pgsql.Abort(slip.Error("42601", "a comma follows the type of "+syntax.QuoteName(d.name), "end each declaration with a semicolon"))
		}
	}

	for _, q := range p.queries {
		if verb := syntax.Verb(q.text); p.Language == "sql" && !dataVerbs.Has(verb) && !sqlVerbs.Has(verb) && !otherVerbs.Has(verb) {
			pgsql.Abort(q.inBody(slip.Error("42601", "a part of the body is no statement", "begin it with SELECT or another command")))
		}
		if p.Inline && !dataVerbs.Has(syntax.Verb(q.text)) {
			pgsql.Abort(q.inBody(slip.Error("42601", "BEGIN ATOMIC takes only queries and changes of rows",
				"correct the statement, or write the body in quotes")))
		}
	}

	for q, tree := range p.trees() {
		pgsql.Abort(q.inBody(slip.Refuse(tree)))
	}
}

// Trees returns the statements and expressions of a body that can be parsed.
func Trees(r *routine.Routine) (trees []*syntax.Tree) {
	defer pgsql.Recover(new(error))
	for _, tree := range parse(r).trees() {
		trees = append(trees, tree)
	}
	return trees
}

// RepairedBody returns a body without the slips that an earlier release has stored in it, so that it keeps its
// answers when a dump defines the routine anew.
func RepairedBody(r *routine.Routine) (body string) {
	defer pgsql.Recover(new(error))
	if body = r.Body; r.RefusesSlips {
		return body
	}

	var repairs []slip.Repair
	for q, tree := range parse(r).trees() {
		for _, repair := range slip.Repairs(tree) {
			repair.At += q.offset - q.added
			repairs = append(repairs, repair)
		}
	}

	slices.SortStableFunc(repairs, func(a, b slip.Repair) int { return b.At - a.At })
	for _, repair := range repairs {
		if repair.At >= 0 && repair.At <= len(body) && strings.HasPrefix(body[repair.At:], repair.Old) {
			body = body[:repair.At] + repair.New + body[repair.At+len(repair.Old):]
		}
	}
	return body
}
