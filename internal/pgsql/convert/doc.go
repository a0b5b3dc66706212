// Package convert changes the dialect of an existing database, in one transaction.
//
// A conversion to postgresql is a dump and a restore in place. It reads the definitions and rows
// as package portable gives them to pg_dump, drops everything, declares the dialect, and creates
// everything again with PostgreSQL's SQL. So it needs no knowledge of the stored forms, and the
// result is checked like any other statement. A dry run does the same and rolls back.
package convert
