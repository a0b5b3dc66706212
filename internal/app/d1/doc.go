// Package d1 adapts statements that were written for Cloudflare's D1 to a database of the dialect
// sqlite, and words its errors as D1 does.
//
// It rewrites statements instead of configuring connections, which other clients share. A schema
// that an application creates so remains valid for them.
package d1
