// Package rules parses a site's request configuration: site.toml, _redirects and _headers.
//
// It parses, validates and matches; package hosting enforces. Anything unknown is an error with its
// line number, because a skipped rule might have been an access restriction.
package rules
