// Package portable describes a database in SQLite's forms as PostgreSQL can hold it, for pg_dump.
//
// It gives each column a PostgreSQL type, and translates defaults, checks, indexes and views with a
// small, typed subset of SQL. Whatever is outside that subset, and any value that does not fit its
// column's type, is an error that names it.
//
// Like the dialect auto, this package gets fixes only.
//
// It refuses a table at the LOCK that pg_dump sends for it, so that an excluded table is no obstacle.
package portable
