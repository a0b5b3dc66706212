package pgfunc

import "trivet/internal/pgsql/inverted"

// invertedIndexes are the functions that GIN indexes are maintained and searched with.
var invertedIndexes = []entry{
	define(":inverted_keys(text, any) text[]", func(a Args) any {
		return inverted.Keys(inverted.Kind(a.text(0)), a.text(1))
	}).needs(keysMemory),
	define(":inverted_clauses(text, any) json", func(a Args) any {
		return inverted.Clauses(inverted.Operator(a.text(0)), a.text(1))
	}).needs(keysMemory),
}

func keysMemory(a Args) int { return inverted.Memory(a.text(1)) }
