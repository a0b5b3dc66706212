// Package journal records logins, refused mail and administrative changes. Entries are buffered in
// memory and written in batches; no other state depends on them. The package writes only its own
// table.
package journal
