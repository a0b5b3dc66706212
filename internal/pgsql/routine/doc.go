// Package routine describes the functions, procedures and triggers of a database of the dialect
// postgresql, and how they are stored in its schema. Package plpgsql executes them.
//
// A [Routine] is stored in the definition of a view, and a [Trigger] in a SQLite trigger that never
// fires. So both change atomically with the schema's version, and a trigger is dropped with its
// table. [Rewrite] and [Install] write the SQL through which a statement fires triggers; see
// pgsql/DESIGN.md.
package routine
