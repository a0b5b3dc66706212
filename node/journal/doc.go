// Package journal records logins, refused mail and administrative changes. It buffers entries in
// memory and writes them to the state in batches.
package journal
