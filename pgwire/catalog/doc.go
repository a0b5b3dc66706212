// Package catalog answers queries of pg_catalog and information_schema.
//
// Each query gets a temporary in-memory SQLite database with only the relations that it names,
// filled with the data that its [Session] may see. So that database needs no access control, and no
// catalogue query runs on a user's database. relations.txt lists the names and types of all
// catalogue columns of PostgreSQL 18. Relations that are not filled are empty.
package catalog
