package storage

import "trivet/storage/report"

// Types re-exported from package [report], where they are documented.
type (
	TLSCount         = report.TLSCount
	SenderCount      = report.SenderCount
	DMARCReport      = report.DMARCReport
	DMARCReportRow   = report.DMARCReportRow
	TLSReport        = report.TLSReport
	TLSReportPolicy  = report.TLSReportPolicy
	TLSReportFailure = report.TLSReportFailure
)

// Constants re-exported from package [report], where they are documented.
const (
	MaxDMARCReportRows = report.MaxDMARCReportRows

	MaxTLSReportPolicies = report.MaxTLSReportPolicies
	MaxTLSReportFailures = report.MaxTLSReportFailures
)
