// Package pgddl executes the DDL of databases that have the dialect postgresql.
//
// The definition that counts is PostgreSQL's. It is kept in the comments that package schema reads,
// and SQLite's definition is generated from it again after each change. Package reshape then fits
// the stored table to that. Expressions are not parsed here: they are kept as text, and the binder
// translates them.
//
// Each kind of statement has a function that reads it and returns a [statement] that executes it.
package pgddl
