package admin

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"trivet/storage"
)

// tally summarises a received DMARC or TLS report as counts of passes and failures.
type tally struct {
	ID           int64
	Organization string
	Domain       string
	Begin        time.Time
	Good, Bad    int64
}

// reported sums up the reports on one domain.
type reported struct {
	Domain    string
	Good, Bad int64
	Chart     columns // a column for each day
	From, To  time.Time
}

// Share returns the percentage of passes. It is 100 only if nothing failed.
func (r reported) Share() string {
	if r.Bad == 0 {
		return "100"
	}
	return strconv.FormatFloat(min(99.9, float64(r.Good)*100/float64(r.Good+r.Bad)), 'f', 1, 64)
}

type reportsPage struct {
	TLS     bool
	Domains []*reported
	Reports []tally
}

const (
	reportsAsked = 1000 // reports fetched per query
	reportDays   = 30
)

// reportsOf fetches the reports that the visitor may see: all, or those on each administered
// domain.
func reportsOf[T any](c *call, op string) ([]T, error) {
	domains := []string{""}
	if !c.scope.all {
		domains = c.scope.domains
	}
	var all []T
	for _, domain := range domains {
		var some []T
		if err := c.ask(op, object{"domain": domain, "limit": reportsAsked}, &some); err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (c *call) dmarcReports() ([]tally, error) {
	all, err := reportsOf[storage.DMARCReport](c, "report.list")
	var tallies []tally
	for _, r := range all {
		if c.scope.has(r.Domain) {
			tallies = append(tallies, tally{r.ID, r.Organization, r.Domain, time.Unix(r.Begin, 0), r.Messages - r.Failed, r.Failed})
		}
	}
	return tallies, err
}

func (c *call) tlsReports() ([]tally, error) {
	all, err := reportsOf[storage.TLSReport](c, "report.tls.list")
	var tallies []tally
	for _, r := range all {
		if c.scope.has(r.Domain) {
			tallies = append(tallies, tally{r.ID, r.Organization, r.Domain, time.Unix(r.Begin, 0), r.Good, r.Bad})
		}
	}
	return tallies, err
}

func loadDMARC(c *call) (any, error) {
	all, err := c.dmarcReports()
	return c.reports(all, false), err
}

func loadTLS(c *call) (any, error) {
	all, err := c.tlsReports()
	return c.reports(all, true), err
}

// reports sums up reports by domain and by day.
func (c *call) reports(all []tally, tls bool) reportsPage {
	p := reportsPage{TLS: tls}
	slices.SortStableFunc(all, func(a, b tally) int { return b.Begin.Compare(a.Begin) })
	p.Reports = all
	first := c.now.AddDate(0, 0, 1-reportDays).UTC().Truncate(24 * time.Hour)
	days := map[string]*[reportDays][2]float64{}
	for _, t := range all {
		day := int(t.Begin.Sub(first) / (24 * time.Hour))
		if t.Begin.Before(first) || day >= reportDays {
			continue
		}
		if days[t.Domain] == nil {
			days[t.Domain] = new([reportDays][2]float64)
			p.Domains = append(p.Domains, &reported{Domain: t.Domain, From: first, To: first.AddDate(0, 0, reportDays-1)})
		}
		days[t.Domain][day][0] += float64(t.Good)
		days[t.Domain][day][1] += float64(t.Bad)
	}
	for _, r := range p.Domains {
		for i, n := range days[r.Domain] {
			r.Good, r.Bad = r.Good+int64(n[0]), r.Bad+int64(n[1])
			r.Chart.add(c.T("admin.report-day", c.Date(first.AddDate(0, 0, i)), int64(n[0]), int64(n[1])), n[0], n[1])
		}
	}
	slices.SortFunc(p.Domains, func(a, b *reported) int { return cmp.Compare(a.Domain, b.Domain) })
	return p
}

// reported returns the report that the URL names. A report on a domain outside the visitor's scope
// is not found.
func (c *call) reported(all []tally, err error) (tally, error) {
	if err != nil {
		return tally{}, err
	}
	name := c.req.PathValue("name")
	i := slices.IndexFunc(all, func(t tally) bool { return strconv.FormatInt(t.ID, 10) == name })
	if i < 0 {
		return tally{}, &storage.Error{Op: "show report " + name, Kind: storage.KindNotFound}
	}
	return all[i], nil
}

type dmarcPage struct {
	tally
	Rows []storage.DMARCReportRow
}

func loadDMARCReport(c *call) (any, error) {
	t, err := c.reported(c.dmarcReports())
	if err != nil {
		return nil, err
	}
	p := dmarcPage{tally: t}
	return &p, c.ask("report.show", object{"id": t.ID}, &p.Rows)
}

type tlsPage struct {
	tally
	Policies []storage.TLSReportPolicy
}

func loadTLSReport(c *call) (any, error) {
	t, err := c.reported(c.tlsReports())
	if err != nil {
		return nil, err
	}
	p := tlsPage{tally: t}
	return &p, c.ask("report.tls.show", object{"id": t.ID}, &p.Policies)
}
