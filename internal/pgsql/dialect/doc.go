// Package dialect names the dialects that a database can have, and recognises the SQL that a
// database of the dialect postgresql refuses because only SQLite has it.
package dialect
