// Package paging searches a list and cuts a page out of it, alike for commands, the API and web
// pages. Long lists have SQLite do that, with [Request.Where] and [Request.Bounds]. Any other is a
// slice, from which whoever made it has left out what the reader may not see. The package touches
// nothing else.
package paging
