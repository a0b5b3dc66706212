// Package syntax parses SQL in the union of SQLite's and PostgreSQL's grammars.
//
// [Lex] is the only scanner of SQL, and is told the dialect. [Next] takes a [Statement] from a script,
// and [Statement.Parse] builds its [Tree] from the same tokens. Every node records its [Span]
// of tokens, so a [Writer] can replace some nodes and leave everything else unchanged, byte for
// byte. The package knows no schema and no types.
package syntax
