// Package pgfunc is the catalogue of PostgreSQL's functions, operators and aggregates for values in
// their exact stored forms (see types.Type.Exact).
//
// Each entry has a signature with PostgreSQL's types, and either SQL that SQLite can evaluate or a
// body in Go. [Resolve] chooses among the entries of a name by PostgreSQL's rules. Package builtin
// registers the bodies on every connection, under names made of their signatures. Schemas store
// those names, so an entry's first name and its parameters must never change.
//
// A signature reads "name alias(type, type=default, type...) result", and several may share an
// entry if semicolons separate them. Besides PostgreSQL's types, a parameter may be:
//
//	T, T[]    any type, the same wherever it occurs
//	any       any type, unconverted
//	scalar    any type but an array, cast to text
//	printed   any type, converted by its output function
//	encoded   any type or a whole row, converted to JSON
//	document  the same, but NULL becomes null
//	zone      not written by the caller: the session's time zone
//	type      not written by the caller: the name of T
//
// A client may call a body with any arguments, so each limits its own work.
//
// To add a function, put an entry in the list for its subject, such as texts in text.go. Mark it as late,
// because a user may have a function of that name. A node of 0.7.0 cannot evaluate a stored definition that
// calls it, so refuse those below a new feature level. Loose typing takes the entries that are named in the
// list borrowed in pgsql/bind/loose.go.
//
// TestCatalogueAgreesWithLists in package bind names the other lists that a new entry belongs in:
// those of package routine if it is volatile, and postgreSQLAggregates if it is an aggregate.
//
// An aggregate goes in aggregate.go. An [Accumulator] must not grow, so an aggregate that needs all
// values collects them in an array, as json_agg does.
// Those with WITHIN GROUP are in ordered.go.
//
// A function shares its body with package builtin wherever their results agree. Where they differ, as for
// format and LIKE, each package keeps its own, because indexes store the results of both.
package pgfunc
