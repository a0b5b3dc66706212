// Package contacts implements the web pages for address books.
//
// Lists, groups and duplicates come from an in-memory index, which rereads only changed cards. The
// form has a row for each known property and rewrites only the edited ones, conditional on the ETag
// that was shown. Correspondents from the account's mail are suggested but never added
// automatically. Package groupware handles rights and validation.
package contacts
