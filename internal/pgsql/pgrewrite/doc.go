// Package pgrewrite expresses the statements and clauses that SQLite lacks in those that it has.
//
// It knows no schema and no types. [Statement] rewrites PostgreSQL's SQL before it is bound. The other
// functions assemble a query in SQLite's dialect from parts that package bind has translated.
package pgrewrite
