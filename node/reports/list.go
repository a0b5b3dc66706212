package reports

import (
	"context"

	"trivet/paging"
	"trivet/storage"
)

// Query selects received reports.
type Query struct {
	Domain string `json:"domain,omitempty"`
	Limit  int    `json:"limit,omitempty"`
	ID     int64  `json:"id,omitempty"`
}

// maxListedReports limits the reports that one command lists.
const maxListedReports = 1000

func (q Query) depth(ctx context.Context) int {
	return paging.From(ctx).Depth(min(max(q.Limit, 1), maxListedReports))
}

func (r *Reporter) listReports(ctx context.Context, in Query) ([]storage.DMARCReport, error) {
	if in.Domain != "" {
		domain, err := storage.CanonicalDomain(in.Domain)
		if err != nil {
			return nil, err
		}
		in.Domain = domain
	}
	return r.Store.DMARCReports(ctx, in.Domain, in.depth(ctx))
}

func (r *Reporter) showReport(ctx context.Context, in Query) ([]storage.DMARCReportRow, error) {
	return r.Store.DMARCReportRows(ctx, in.ID)
}

func (r *Reporter) listTLSReports(ctx context.Context, in Query) ([]storage.TLSReport, error) {
	if in.Domain != "" {
		domain, err := storage.CanonicalDomain(in.Domain)
		if err != nil {
			return nil, err
		}
		in.Domain = domain
	}
	return r.Store.TLSReports(ctx, in.Domain, in.depth(ctx))
}

func (r *Reporter) showTLSReport(ctx context.Context, in Query) ([]storage.TLSReportPolicy, error) {
	return r.Store.TLSReportPolicies(ctx, in.ID)
}
