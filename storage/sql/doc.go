// Package sql stores the users' databases in the replicated state, with their catalogue, grants,
// tokens, sessions, change feed and quarantine. It also provides the read-only views of the
// database "mail".
//
// Package database executes statements, this package proposes their effects (changed pages), and
// the engine writes them to the files. The package writes its own tables and the engine's list of
// databases; the views read the tables of all parts.
//
// The views are declared in views*.go, and each column must be in docs/reference/mail-sql.md.
// The view "contact" is with those of calendars, in views_calendar.go.
package sql
