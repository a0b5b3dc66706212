// Package reports handles DMARC and TLS reports, and the local exceptions to sender authentication.
// Every node counts DMARC results, the leader mails the aggregate reports, and reports received
// from other servers are stored.
package reports
