// Package writeset lets several open transactions take turns on one SQLite connection.
//
// A [Set] follows the changes of one transaction. Parking it saves the changed rows and rolls the
// transaction back; restoring it writes them again, on top of what others have committed since.
// While it is parked, its [Claim]s in [Locks] keep others from changing what it depends on, as row
// locks do in PostgreSQL. So a restore needs no validation.
//
// Nothing here is safe for concurrent use. See ../../database/DESIGN.md.
package writeset
