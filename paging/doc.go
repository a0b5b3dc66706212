// Package paging searches and paginates lists in the same way for commands, the API and web pages.
// Long lists do so in SQLite, with [Request.Where] and [Request.Bounds]. Other lists are slices,
// from which the caller must already have removed the rows that the user may not see.
package paging
