// Package builtin implements the PostgreSQL functions and operators that SQLite lacks, as pure Go
// functions on stored values. Every connection to a user's database has them, with [Prefix] before
// their names, so a client may call them with any arguments. Each function therefore limits its own
// work, and [Memory] predicts how much memory it needs.
//
// Defaults with now() or a random UUID need none of these functions.
//
// A new function belongs in internal/pgsql/pgfunc, whose comment has the steps.
package builtin
