// Package static serves files. It handles path lookup, media types, caching headers, conditional
// requests, ranges and compression.
//
// Contents come from a [Source] and are held in blocks in a bounded [Cache], so a slow client pins
// one block rather than a whole file. The package only reads, and does no access control.
package static
