// Package report stores received DMARC and TLS reports, and the counts from which outgoing reports
// are built.
//
// It writes only its own tables, and reads the list of hosted domains.
package report
