// Package pgsql and its subpackages give statements the meaning that PostgreSQL clients expect, on
// databases that SQLite executes. None of them depends on sockets, files or nodes.
//
// Package syntax parses a statement into a tree. Package bind types the tree against a schema and
// writes SQLite's SQL; package ddl does the same for schema changes. Package types defines how
// values are stored and printed, and package builtin implements the functions that SQLite lacks.
// This package holds what they share: [Error] and [Dialect]. See DESIGN.md.
package pgsql
