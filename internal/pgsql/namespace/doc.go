// Package namespace maps PostgreSQL's schemas to the single set of names that SQLite has.
//
// A name is one string, into which [Join] puts the schema. There are two uses of such strings:
//
//   - A written name has a schema if the client wrote one. A [Path] finds the object that it means.
//   - A stored name identifies an object. It has a schema unless that is the database's main one.
//
// On the home path, which has only the main schema, both are the same. Stored definitions are
// read on that path, so they mean the same in every session.
package namespace
