// Package routine describes the functions, procedures and triggers of a database of the dialect
// postgresql, and how they are stored in its schema. Package plpgsql executes them.
//
// A [Routine] is stored in the definition of a view, and a [Trigger] in a SQLite trigger that never
// fires. So both change atomically with the schema's version, and a trigger is dropped with its
// table. [Rewrite] and [Install] write the SQL through which a statement fires triggers; see
// pgsql/DESIGN.md.
//
// # How triggers fire
//
//   - Before INSERT: The statement queues its rows, and is executed once for each. It inserts what the
//     triggers return, so constraints, ON CONFLICT and RETURNING see that, and a trigger sees the earlier
//     rows.
//   - Before UPDATE: The SET list passes the row through the triggers, and gains the columns that they
//     assign. A SQLite trigger skips rows, and makes the updates of foreign keys itself.
//   - Before DELETE, and instead of a change: A SQLite trigger fires them.
//   - After a change: A SQLite trigger queues the rows. They fire when the statement's last step is done.
package routine
