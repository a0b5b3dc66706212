// Package textsearch implements PostgreSQL's full-text search, as chapter 12 of its manual describes
// it: documents as sorted lexemes with positions (tsvector), queries over them (tsquery), ranks and
// headlines.
//
// A [Config] splits a text into tokens, drops stop words and reduces the rest to their stems. The
// stemmers and the lists in stopwords/ are those of the Snowball project (snowballstem.org, BSD
// licence), which PostgreSQL uses too.
//
// Vectors and queries are stored as the text that PostgreSQL prints. Functions report errors through
// [pgsql.Abort], and limit their own work.
//
// The operator @@ looks for the query's lexemes in a vector's text without parsing the rest.
package textsearch
