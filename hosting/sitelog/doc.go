// Package sitelog keeps a site's recent log lines on this node, and one day of request and error
// counts.
//
// The log is bounded and not replicated; a reader queries every node. It contains no query strings,
// cookies or bodies. The package imports no other Trivet package.
package sitelog
