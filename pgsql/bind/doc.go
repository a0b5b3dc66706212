// Package bind resolves the names and types in a statement, and rewrites the statement for SQLite.
//
// It walks the syntax tree once, bottom-up. Each expression gets a type, or is open: a literal or
// parameter that takes its type from the context. A node is replaced only where SQLite would
// compute a different result; the rest of the text stays as written. An unresolved name has no type
// and is left for SQLite to accept or reject. The package reads the schema through an [Env] and
// executes nothing.
//
// A strict table, type or value follows PostgreSQL's rules, and a lenient one SQLite's;
// ../DESIGN.md says how that is decided. The loose typing rules get fixes only.
package bind
