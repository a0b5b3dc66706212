// Package filter decides which messages a search or a rule selects.
//
// IMAP SEARCH, the webmail's search box, rules and SQL's search() each parse their own language
// into one tree, a [Filter]. They differ only in the options of [Text]: where it looks, how it
// compares and how much of a text must match.
//
// [Compile] turns a tree into a [Matcher], which asks the cheapest conditions first, reads a
// message's body at most once and knows what to ask the search index. The package does no I/O of
// its own: it reads a message through [Content]. Package find runs a filter over stored mail.
package filter
