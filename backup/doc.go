// Package backup stores copies of the cluster's state outside the cluster. It treats the state as
// opaque bytes.
//
// The main types are:
//
//   - [Store] holds immutable objects in a directory or an S3 bucket.
//   - [Repository] lists, checks and prunes the backups in a Store.
//   - [Writer] makes a backup. It cuts each part of the state into pieces, stores the pieces that
//     no earlier backup has, and writes the backup's manifest last. An interrupted Writer leaves
//     earlier backups intact, and the next Writer reuses what was uploaded.
//   - [Contents] reads the parts back, byte for byte.
//
// DESIGN.md describes the format and explains why pruning is safe.
package backup
