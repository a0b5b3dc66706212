// Package catalog answers queries of pg_catalog and information_schema.
//
// The rows that describe a schema are built once and shared by all sessions that see the same
// definitions (cache.go). Each query gets a temporary in-memory SQLite database whose virtual tables
// read those rows through hash indexes, and the rows that its [Session] supplies. So that database
// needs no access control, and no catalogue query runs on a user's database. relations.txt lists the
// names and types of all catalogue columns of PostgreSQL 18. Relations that are not filled are
// empty.
//
// Rows are built from stored names; only functions depend on the session's search path.
package catalog
