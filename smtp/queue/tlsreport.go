package queue

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/dnserr"
	"trivet/internal/base/work"
	"trivet/internal/mail/compose"
	"trivet/storage"
)

// Intervals and limits for TLS reporting (RFC 8460).
const (
	countEvery  = time.Minute
	reportEvery = 10 * time.Minute
	// keepTLSDays is how many days unreported results are kept.
	keepTLSDays = 3
	// maxReportURIs limits the report destinations of one domain.
	maxReportURIs = 4
	// maxReportDomains bounds the domains reported to at a time.
	maxReportDomains = 100
)

// reportTLS counts TLS results in the replicated state, and, on the leader,
// reports those of past days to the domains that want it.
func (rp *reporter) reportTLS(ctx context.Context) {
	var last time.Time
	for work.Sleep(ctx, min(cmp.Or(rp.cfg.Flush, countEvery), countEvery)) {
		if counts := rp.queue.tls.take(); len(counts) > 0 {
			if err := rp.cfg.Store.CountTLS(ctx, counts); err != nil {
				rp.log.Warn("cannot store TLS results", "error", err)
			}
		}
		if now := rp.cfg.Now(); rp.cfg.Leader() && !rp.cfg.Held(work.External) && now.Sub(last).Abs() >= reportEvery {
			last = now
			rp.sendTLSReports(ctx, dayOf(now))
		}
	}
}

// sendTLSReports reports the days before today, a result of [dayOf], to at most maxReportDomains domains.
// Unless destructive work is held, it then deletes results older than keepTLSDays, even unreported ones.
func (rp *reporter) sendTLSReports(ctx context.Context, today int64) {
	domains, err := rp.cfg.Store.TLSDomains(ctx, today, maxReportDomains)
	if err != nil {
		rp.log.Warn("cannot read TLS results", "error", err)
		return
	}

	for _, domain := range domains {
		if err := rp.reportDomain(ctx, today, domain); err != nil && ctx.Err() == nil {
			rp.log.Info("cannot send TLS report; will retry", "domain", domain, "error", err)
		}
	}

	if rp.cfg.Held(work.Destructive) {
		return
	}

	if err := rp.cfg.Store.ForgetTLS(ctx, today-keepTLSDays, ""); err != nil {
		rp.log.Warn("cannot delete old TLS results", "error", err)
	}
}

// reportDomain sends a domain's TLS reports and deletes the reported counts.
func (rp *reporter) reportDomain(ctx context.Context, today int64, domain string) error {
	targets, err := rp.reportTargets(ctx, domain)
	if err != nil {
		return err
	}

	if len(targets) > 0 {
		counts, err := rp.cfg.Store.TLSCounts(ctx, today, domain)
		if err != nil {
			return err
		}

		for day := range byDay(counts) {
			of := slices.DeleteFunc(slices.Clone(counts), func(c storage.TLSCount) bool { return c.Day != day })
			if err := rp.sendTLSReport(ctx, newTLSReport(rp.cfg.Hostname, domain, day, of), targets, day); err != nil {
				return err
			}
		}
	}

	return rp.cfg.Store.ForgetTLS(ctx, today, domain)
}

// byDay returns the set of days for which there are counts.
func byDay(counts []storage.TLSCount) map[int64]bool {
	days := map[int64]bool{}
	for _, c := range counts {
		days[c.Day] = true
	}
	return days
}

// reportTargets returns the URIs in a domain's TLSRPT record (RFC 8460 section 3).
func (rp *reporter) reportTargets(ctx context.Context, domain string) ([]*url.URL, error) {
	records, err := rp.cfg.Resolver.LookupTXT(ctx, "_smtp._tls."+domain)
	if dnserr.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	records = slices.DeleteFunc(records, func(s string) bool { return !strings.HasPrefix(s, "v=TLSRPTv1") })
	if len(records) != 1 {
		return nil, nil
	}

	var targets []*url.URL
	for text := range strings.SplitSeq(tagValue(records[0], "rua"), ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err == nil && (u.Scheme == "mailto" || u.Scheme == "https") && len(targets) < maxReportURIs {
			targets = append(targets, u)
		}
	}
	return targets, nil
}

// tlsReport is the JSON of RFC 8460 section 4.4.
type tlsReport struct {
	Organization string            `json:"organization-name"`
	Range        tlsRange          `json:"date-range"`
	Contact      string            `json:"contact-info"`
	ID           string            `json:"report-id"`
	Policies     []*tlsPolicyEntry `json:"policies"`

	domain string
}

type tlsRange struct {
	Start time.Time `json:"start-datetime"`
	End   time.Time `json:"end-datetime"`
}

type tlsPolicyEntry struct {
	Policy   tlsPolicyText `json:"policy"`
	Summary  tlsSummary    `json:"summary"`
	Failures []tlsDetail   `json:"failure-details,omitempty"`
}

type tlsPolicyText struct {
	Type    string   `json:"policy-type"`
	Strings []string `json:"policy-string,omitempty"`
	Domain  string   `json:"policy-domain"`
	MX      []string `json:"mx-host,omitempty"`
}

type tlsSummary struct {
	Good int64 `json:"total-successful-session-count"`
	Bad  int64 `json:"total-failure-session-count"`
}

type tlsDetail struct {
	Result  string `json:"result-type"`
	Host    string `json:"receiving-mx-hostname,omitempty"`
	Address string `json:"receiving-ip,omitempty"`
	Count   int64  `json:"failed-session-count"`
}

func newTLSReport(hostname, domain string, day int64, counts []storage.TLSCount) *tlsReport {
	start := time.Unix(day*secondsOfDay, 0).UTC()
	r := &tlsReport{Organization: hostname, Range: tlsRange{start, start.Add(secondsOfDay*time.Second - time.Second)},
		Contact: "postmaster@" + hostname, ID: fmt.Sprintf("%d.%s@%s", start.Unix(), domain, hostname), domain: domain}
	entries := map[string]*tlsPolicyEntry{}
	for _, c := range counts {
		key := c.PolicyType + "\x00" + c.Policy
		e := entries[key]
		if e == nil {
			e = &tlsPolicyEntry{Policy: policyText(c)}
			entries[key] = e
			r.Policies = append(r.Policies, e)
		}

		if c.Result == "" {
			e.Summary.Good += c.Count
			continue
		}

		e.Summary.Bad += c.Count
		e.Failures = append(e.Failures, tlsDetail{c.Result, c.Host, c.Address, c.Count})
	}
	return r
}

func policyText(c storage.TLSCount) tlsPolicyText {
	p := tlsPolicyText{Type: c.PolicyType, Domain: c.Domain}
	for line := range strings.Lines(c.Policy) {
		line = strings.TrimSpace(line)
		p.Strings = append(p.Strings, line)
		if pattern, ok := strings.CutPrefix(line, "mx:"); ok {
			p.MX = append(p.MX, strings.TrimSpace(pattern))
		}
	}
	return p
}

// sendTLSReport sends r to every target. It fails only if all targets fail.
func (rp *reporter) sendTLSReport(ctx context.Context, r *tlsReport, targets []*url.URL,
	day int64) error {
	plain, err := json.Marshal(r)
	if err != nil {
		return err
	}

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(plain); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}

	var failed error
	done := 0
	for _, u := range targets {
		if u.Scheme == "https" {
			err = rp.postReport(ctx, u, packed.Bytes())
		} else {
			err = rp.mailReport(ctx, r, u, packed.Bytes(), day)
		}
		if err != nil {
			failed = err
			continue
		}
		done++
	}

	if done > 0 {
		return nil
	}
	return failed
}

// postReport submits a report over HTTPS (RFC 8460 section 5.4). It ignores an invalid certificate,
// as section 3 allows.
func (rp *reporter) postReport(ctx context.Context, u *url.URL, packed []byte) error {
	err := postTo(ctx, rp.queue.http, u, packed)
	var unverified *tls.CertificateVerificationError
	if !errors.As(err, &unverified) {
		return err
	}

	client := rp.queue.newHTTP()
	defer client.CloseIdleConnections()

	client.Transport.(*http.Transport).TLSClientConfig.InsecureSkipVerify = true
	return postTo(ctx, client, u, packed)
}

func postTo(ctx context.Context, client *http.Client, u *url.URL, packed []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(packed))
	if err != nil {
		return err
	}

	request.Header.Set("Content-Type", "application/tlsrpt+gzip")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %s", u.Redacted(), response.Status)
	}
	return nil
}

// mailReport submits a report by mail (RFC 8460 section 5.3).
func (rp *reporter) mailReport(ctx context.Context, r *tlsReport, u *url.URL, packed []byte,
	day int64) error {
	to, err := url.PathUnescape(u.Opaque)
	if err != nil || !strings.Contains(to, "@") || strings.ContainsAny(to, "\r\n<>\x00 ") {
		return fmt.Errorf("%s is not a mail address", u.Redacted())
	}

	subject := "Report Domain: " + r.domain + " Submitter: " + rp.cfg.Hostname + " Report-ID: <" + r.ID + ">"
	m := rp.newMessage(r.Contact, to, subject, "auto-generated")

	m.Fields = []compose.Field{
		{Name: "TLS-Required", Value: "No"}, // the failure must not block its report (RFC 8460 section 5.3.1)
		{Name: "TLS-Report-Domain", Value: r.domain},
		{Name: "TLS-Report-Submitter", Value: rp.cfg.Hostname},
	}

	name := fmt.Sprintf("%s!%s!%d!%d.json.gz", rp.cfg.Hostname, r.domain, r.Range.Start.Unix(), r.Range.End.Unix())
	m.Body = compose.Report("tlsrpt",
		compose.Text("This is a report of TLS sessions with the mail servers of "+r.domain+" (RFC 8460)."),
		compose.Attachment(name, "application/tlsrpt+gzip", compose.Data(packed)))
	id := sha256.Sum256(fmt.Appendf(nil, "tlsrpt %s %d %s", r.domain, day, to))
	return rp.deliver(ctx, m, to, "", id, nil)
}
