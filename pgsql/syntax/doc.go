// Package syntax parses SQL in the union of SQLite's and PostgreSQL's grammars.
//
// [Cut] finds the end of a statement and [Parse] builds its [Tree]. Every node records its [Span]
// of tokens, so a [Writer] can replace some nodes and leave everything else unchanged, byte for
// byte. The package knows no schema and no types.
package syntax
