// Package query implements the webmail's search language. [Parse] turns the user's text into a
// [Query], which is a conjunction of clauses, each a disjunction of terms. [Query.Filter]
// translates it for the matcher that IMAP and rules also use.
package query
