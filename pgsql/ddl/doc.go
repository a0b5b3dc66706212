// Package ddl executes schema changes that are written for PostgreSQL.
//
// [Run] turns one statement into as many SQLite statements as necessary, in one transaction. A
// statement in SQLite's own dialect runs unchanged. If SQLite cannot make a change, it is applied
// to a [schema.Table], from which the table is rebuilt. The package accesses nothing but its
// [Database].
//
// Apart from functions and triggers, this package serves the dialect auto, which gets fixes only.
package ddl
