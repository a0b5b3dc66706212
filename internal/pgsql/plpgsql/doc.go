// Package plpgsql executes functions, procedures, triggers and DO blocks that are written in
// PL/pgSQL or SQL.
//
// A body is parsed into a tree of statements. Each expression in it is a query, which is translated
// against the current schema when it first runs; its variables become parameters. An [Interpreter]
// runs those queries on a [Host]: either the connection of the statement that called the function,
// or a client's session, which can also change the schema and read the system catalogue.
//
// Within the package, errors travel through [pgsql.Abort].
package plpgsql
