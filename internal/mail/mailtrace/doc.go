// Package mailtrace answers "Where is my mail?". It defines the search, the outcome of a message for
// each recipient, and the sentence and remedy that explain an outcome, which the web page and
// `trivet trace` share.
//
// The package is pure. Package storage/queue reads the traces and decides what a viewer may see.
package mailtrace
