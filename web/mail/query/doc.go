// Package query is the webmail's search language: [Parse] reads what people type, and a [Query]
// says what it understood. A query is a conjunction of clauses, each a disjunction of terms.
// [Query.Filter] translates it for the matcher that IMAP and rules use too.
package query
