// Package dmarc decides whether a message is authenticated for its From domain, and what that
// domain wants done if not. It implements RFC 7489, with the tree walk and the np= and t= tags of
// DMARCbis.
//
//   - A [Record] is the policy that a domain publishes at _dmarc.
//   - [Evaluate] takes the SPF and DKIM results in an [Input], finds the record and checks
//     alignment. The [Verdict] has the result, the requested Policy, and the Disposition after pct=
//     and t=.
//   - The organisational domain is found by walking up the DNS tree, with the public suffix list as
//     the fallback (organization.go).
//   - A [Report] is a daily aggregate report (report*.go). The package builds, writes and parses
//     reports, treating received ones as untrusted. Other packages send and store them.
package dmarc
