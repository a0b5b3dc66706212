// Package writeset lets several open transactions change one SQLite database.
//
// A [Set] follows the changes of one transaction. Parking it saves the changed rows and rolls the
// transaction back; restoring it writes them again, on top of what others have committed since.
// Its claims in [Locks] keep others from changing what it depends on, as row locks do in
// PostgreSQL. So a restore needs no validation.
//
// Different sets may be used concurrently. See storage/database/DESIGN.md.
//
// The pre-update hook records the touched rowids in bitmaps, which have room for a million scattered rows.
// Beyond that a transaction cannot be parked, and keeps the writer until it ends.
package writeset
