package reports

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/mail"
	"sync"
	"time"

	"trivet/internal/mail/compose"
	"trivet/node/clock"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/node/zone"
	"trivet/smtp"
	"trivet/spf/dmarc"
	"trivet/storage"
)

// Reporter counts sender authentication results, sends DMARC reports and stores received reports.
type Reporter struct {
	*replica.Replica
	outbound *outbound.Sender

	counter *senderCounter
}

// New returns a reporter that mails its reports through sender.
func New(r *replica.Replica, sender *outbound.Sender) *Reporter {
	return &Reporter{Replica: r, outbound: sender, counter: &senderCounter{now: r.Now}}
}

// Intervals and limits of outgoing DMARC reports.
const (
	countSendersEvery = time.Minute
	sendReportsEvery  = 10 * time.Minute
	keepSenderDays    = 3      // how long unreported counts are kept
	maxSenderRows     = 10_000 // per report, and per node between two writes
	maxReportDomains  = 100    // per round of sending
)

// senderCounter buffers DMARC results between writes to the replicated state, so that a message
// does not cost a log entry.
type senderCounter struct {
	now    func() time.Time
	mu     sync.Mutex
	counts map[storage.SenderCount]int64

	reading sync.Mutex // ensures that only one received report is parsed at a time
}

// observe counts a message if its From domain requests aggregate reports.
func (c *senderCounter) observe(a *smtp.Authenticity, d smtp.Decision) {
	v := a.DMARC
	if d.Deferred || v.Record == nil || len(v.Record.Reports) == 0 {
		return
	}
	row := dmarc.NewRow(a.IP, dmarc.Input{SPF: a.SPF, DKIM: a.DKIM}, v, d.Disposition,
		d.Override, d.Note)
	row.Count = 0
	text, err := json.Marshal(row)
	if err != nil {
		return
	}
	key := storage.SenderCount{
		Day:    c.now().Unix() / clock.SecondsOfDay,
		Domain: v.RecordDomain,
		Row:    string(text),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[storage.SenderCount]int64{}
	}
	if _, known := c.counts[key]; known || len(c.counts) < maxSenderRows {
		c.counts[key]++
	}
}

func (c *senderCounter) take() []storage.SenderCount {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []storage.SenderCount
	for key, n := range c.counts {
		key.Count = n
		out = append(out, key)
	}
	c.counts = nil
	return out
}

// Run periodically writes this node's counts until ctx ends. On the leader it also sends the
// reports of past days.
func (r *Reporter) Run(ctx context.Context) {
	send := func(ctx context.Context) { r.sendReports(ctx, r.Now().Unix()/clock.SecondsOfDay) }
	flush := min(countSendersEvery, time.Duration(r.Settings.Housekeeping))
	clock.Every(ctx, flush, r.writeCounts, r.AsLeader(sendReportsEvery, send))
}

func (r *Reporter) writeCounts(ctx context.Context) {
	if counts := r.counter.take(); len(counts) > 0 {
		if err := r.Store.CountSenders(ctx, counts); err != nil && ctx.Err() == nil {
			r.Log.Warn("cannot write DMARC counts", "error", err)
		}
	}
}

// sendReports sends the reports for the days before today.
func (r *Reporter) sendReports(ctx context.Context, today int64) {
	domains, err := r.Store.SenderDomains(ctx, today, maxReportDomains)
	if err != nil {
		r.Log.Warn("cannot read DMARC counts", "error", err)
		return
	}
	for _, domain := range domains {
		if err := r.reportOn(ctx, today, domain); err != nil && ctx.Err() == nil {
			r.Log.Info("cannot send a DMARC report; will retry", "domain", domain, "error", err)
		}
	}
	if len(domains) == 0 || !r.Store.MayExpire() {
		return
	}
	if err := r.Store.ForgetSenders(ctx, today-keepSenderDays, ""); err != nil && ctx.Err() == nil {
		r.Log.Warn("cannot delete old DMARC counts", "error", err)
	}
}

// reportOn sends a domain one report for each past day, and deletes the reported counts.
func (r *Reporter) reportOn(ctx context.Context, today int64, domain string) error {
	record, targets, err := dmarc.ReportTargets(ctx, r.Resolver, domain)
	if err != nil {
		return err
	}
	for len(targets) > 0 {
		counts, err := r.Store.SenderCounts(ctx, today, domain, maxSenderRows)
		if err != nil || len(counts) == 0 {
			return err
		}
		day := counts[0].Day
		if err := r.sendReport(ctx, newReport(r.Hostname(), domain, record, counts),
			targets); err != nil {
			return err
		}
		if err := r.Store.ForgetSenders(ctx, day+1, domain); err != nil {
			return err
		}
	}
	return r.Store.ForgetSenders(ctx, today, domain)
}

func newReport(
	receiver, domain string, record *dmarc.Record, counts []storage.SenderCount,
) *dmarc.Report {
	var rows []dmarc.Row
	for _, c := range counts {
		var row dmarc.Row
		if json.Unmarshal([]byte(c.Row), &row) != nil {
			continue
		}
		row.Count = c.Count
		rows = append(rows, row)
	}
	begin := time.Unix(counts[0].Day*clock.SecondsOfDay, 0)
	return dmarc.NewReport(receiver, domain, record, begin,
		begin.Add((clock.SecondsOfDay-1)*time.Second), rows)
}

// sendReport mails a report to each target whose size limit allows it. The queue drops a duplicate
// within an hour, and recipients recognise later duplicates by the report ID.
func (r *Reporter) sendReport(
	ctx context.Context, report *dmarc.Report, targets []dmarc.URI,
) error {
	var packed bytes.Buffer
	if err := report.Write(&packed); err != nil {
		return err
	}
	from, err := r.outbound.ReportingDomain(ctx)
	if err != nil {
		return err
	}
	for _, target := range targets {
		if target.MaxSize > 0 && int64(packed.Len()) > target.MaxSize {
			r.Log.LogAttrs(ctx, slog.LevelInfo, "DMARC report exceeds its recipient's size limit",
				slog.String("domain", report.Published.Domain), slog.String("to", target.Address))
			continue
		}
		err := r.mailReport(ctx, report, from, target.Address, packed.Bytes())
		if err != nil && storage.KindOf(err) == storage.KindNotFound {
			r.Log.Warn("a DMARC record names an address that does not exist", "error", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// mailReport queues a report message (RFC 7489 section 7.2.1.1). It uses the null return path,
// because a bounce would be useless.
func (r *Reporter) mailReport(
	ctx context.Context, report *dmarc.Report, domain, to string, packed []byte,
) error {
	id := sha256.Sum256(fmt.Appendf(nil, "dmarc report %s %s", report.Metadata.ID, to))
	m, err := (&compose.Message{
		From:          mail.Address{Address: zone.ReportsTo + "@" + domain},
		To:            compose.Addresses(to),
		Subject:       report.Subject(),
		Date:          r.Now(),
		ID:            fmt.Sprintf("<%x@%s>", id[:10], r.Hostname()),
		AutoSubmitted: "auto-generated",
		Body:          compose.Attachment(report.FileName(), "application/gzip", compose.Data(packed)),
	}).Bytes()
	if err != nil { // the address is unusable, and a retry would not change that
		return &storage.Error{Op: "mail a DMARC report", Kind: storage.KindNotFound, Err: err}
	}
	signatures, err := r.outbound.Sign(ctx, domain, m)
	if err != nil {
		return err
	}
	return r.outbound.QueueOwn(ctx, id, to, signatures+string(m))
}
