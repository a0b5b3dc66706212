// Package spf implements the Sender Policy Framework (RFC 7208), which says whether a host may send
// mail for a domain.
//
//   - [Check] takes a [Query] and returns a [Verdict]. Its only I/O is through the given
//     [Resolver].
//   - A record is parsed completely before it is evaluated (record.go), because any syntax error
//     invalidates all of it (section 4.6).
//   - Mechanisms are tried from left to right (evaluate.go). The DNS limits of section 4.6.4 apply
//     across all included records.
//   - Macros (macro.go) are parsed with the record and expanded on demand. The client controls
//     their values.
//
// The domain, the sender and all records are untrusted.
package spf
