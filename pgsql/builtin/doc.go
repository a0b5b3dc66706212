// Package builtin has the functions and operators of PostgreSQL that SQLite lacks, as pure Go
// functions on stored values. Every connection to a user's database has them, with [Prefix] before
// their names, so a client may call them with anything: each bounds its own work, and
// [Memory] tells beforehand how much memory it takes.
package builtin
