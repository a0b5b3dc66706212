// Package tier is the part of the state that keeps the bodies of old mail in S3 or in a directory.
//
// A place is one cluster's folder at such a destination. It holds objects: immutable files of
// encrypted bodies. The state records each object's key and each body's range in it. The leader's
// [Mover] writes and deletes objects, and every node reads them through its own cache. DESIGN.md
// explains why no failure loses a body.
package tier
