// Package pgddl executes the DDL of databases that have the dialect postgresql.
//
// The definition that counts is PostgreSQL's. It is kept in the comments that package schema reads,
// and SQLite's definition is generated from it again after each change. Package altertable then fits
// the stored table to that. Expressions are not parsed here: they are kept as text, and the binder
// translates them.
//
// Each kind of statement has a function that reads it and returns a [statement] that executes it.
//
// # How objects are stored
//
//   - A default is a source that the binder adds to each INSERT. SQLite's DEFAULT is a constant, or the
//     value of the rows that are older than the column.
//   - A dropped column stays, and the binder does not see it.
//   - An integer primary key is the rowid. The binder makes NULL an error.
//   - UNIQUE is an index of its own. If DEFERRABLE, it is a plain index with triggers that count
//     duplicates (package deferrable); an upsert looks the key up, and conflicts on the rowid.
//   - A sequence is a view with its options, and a row of trivet_sequence. A restart makes a new row, so
//     that it can be rolled back.
//   - A domain is a note, and checks in the tables that use it.
//   - A schema is a name in the view trivet_namespace.
//   - A temporary table has its session's prefix in its name. The session holds a lease on the prefix;
//     without one, anybody may drop the table.
package pgddl
