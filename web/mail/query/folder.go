package query

import (
	"slices"
	"strings"
)

// separateFolders moves the clauses that name only folders to In. A folder that OR joins with another
// kind of term is unclear, and is searched for as text.
func (q *Query) separateFolders() {
	all := q.Clauses
	q.Clauses = nil
	for _, clause := range all {
		if !slices.ContainsFunc(clause, func(t Term) bool { return t.Field != Folder }) {
			for i, t := range clause { // it is written first, where an open quotation mark would take the rest
				clause[i].typed += strings.Repeat(`"`, strings.Count(t.typed, `"`)%2)
			}
			q.In = append(q.In, clause)
			continue
		}

		for i, t := range clause {
			if t.Field == Folder {
				q.Unclear = append(q.Unclear, t.typed)
				clause[i].Field, clause[i].Value = Text, "in:"+t.Value
			}
		}
		q.Clauses = append(q.Clauses, clause)
	}
}

// Folders returns the terms with the operator "in:".
func (q Query) Folders() []Term { return slices.Concat(q.In...) }

// Usual reports whether the search stays within the usual folders, because it asks for none.
func (q Query) Usual() bool {
	return !slices.ContainsFunc(q.Folders(), func(t Term) bool { return !t.Not })
}

// Searches reports whether the query searches a folder. isNamed reports whether a value of "in:" names
// that folder, and for the empty value whether it is one of the usual folders.
func (q Query) Searches(isNamed func(in string) bool) bool {
	for _, clause := range q.In {
		if !slices.ContainsFunc(clause, func(t Term) bool { return isNamed(t.Value) != t.Not }) {
			return false
		}
	}
	return !q.Usual() || isNamed("")
}
