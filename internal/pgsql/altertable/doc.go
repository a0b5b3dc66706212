// Package altertable gives a stored table a new definition, with as little work as the change allows.
//
// If the stored rows fit the new definition, only the definition is edited, and new constraints are
// checked by queries. Otherwise the table is rebuilt, within the transaction.
//
// A rebuild or a new index may exceed the limits of a transaction. The caller then runs its
// statement again on a [Database] that is Large, where [Change.Apply] aborts with [NeedsCopy].
// [Change.Copy] fills a private table in many small transactions, while triggers log the rows that
// others change. When the statement runs a third time, Apply finds that copy, brings it up to date
// and puts it in the table's place. So the statement remains one transaction, whatever else it does.
//
// A client's transaction is rolled back during the copy, and restored by repeating its earlier DDL. A
// rebuild runs with foreign keys off, since dropping the old table would cascade. An edit changes the row
// of sqlite_schema, through a field of the statement that no SQL can set.
package altertable
