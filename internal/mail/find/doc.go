// Package find runs a filter over stored mail.
//
// [Match] decides one message. A [Search] covers whole mailboxes in two steps: the search index
// and the cached flags rule messages out without reading any, then the rest are read. The index
// only saves work, so a result is exact however far the index lags. The package checks no rights.
package find
