// Package schema describes a database's schema in PostgreSQL's terms.
//
// A [Schema] is one version of the schema, loaded table by table on demand through a [Reader].
// Everything known about a [Table] is in its CREATE TABLE statement, so it travels with the file or
// a dump.
package schema
