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

// Reporter counts the results of sender authentication, sends reports and keeps those of others.
type Reporter struct {
	*replica.Replica
	outbound *outbound.Sender

	counter *senderCounter
}

// New returns a reporter that mails its reports through sender.
func New(r *replica.Replica, sender *outbound.Sender) *Reporter {
	return &Reporter{Replica: r, outbound: sender, counter: &senderCounter{now: r.Now}}
}

// Times and bounds of reporting to others what was seen of mail in their names.
const (
	countSendersEvery = time.Minute
	sendReportsEvery  = 10 * time.Minute
	keepSenderDays    = 3      // how long counts wait for somebody to report them to
	maxSenderRows     = 10_000 // of one report, and of one minute on one node
	maxReportDomains  = 100    // reported to at a time
)

// senderCounter gathers what was seen since it was last written to the replicated state: a report
// is no reason for a command per message.
type senderCounter struct {
	now    func() time.Time
	mu     sync.Mutex
	counts map[storage.SenderCount]int64

	reading sync.Mutex // held while a report from outside is read: one at a time
}

// observe counts a message for the domain in whose name it came, if that wants reports.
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

// Run writes the counts of this node, and sends the reports of past days while it leads.
func (r *Reporter) Run(ctx context.Context) {
	send := func(ctx context.Context) { r.sendReports(ctx, r.Now().Unix()/clock.SecondsOfDay) }
	flush := min(countSendersEvery, time.Duration(r.Settings.Housekeeping))
	clock.Every(ctx, flush, r.writeCounts, r.AsLeader(sendReportsEvery, send))
}

func (r *Reporter) writeCounts(ctx context.Context) {
	if counts := r.counter.take(); len(counts) > 0 {
		if err := r.Store.CountSenders(ctx, counts); err != nil && ctx.Err() == nil {
			r.Log.Warn("senders cannot be counted", "error", err)
		}
	}
}

// sendReports reports the days before today to the domains that want it.
func (r *Reporter) sendReports(ctx context.Context, today int64) {
	domains, err := r.Store.SenderDomains(ctx, today, maxReportDomains)
	if err != nil {
		r.Log.Warn("counts of senders cannot be read", "error", err)
		return
	}
	for _, domain := range domains {
		if err := r.reportOn(ctx, today, domain); err != nil && ctx.Err() == nil {
			r.Log.Info("DMARC report is not sent yet", "domain", domain, "error", err)
		}
	}
	if len(domains) == 0 {
		return
	}
	if err := r.Store.ForgetSenders(ctx, today-keepSenderDays, ""); err != nil && ctx.Err() == nil {
		r.Log.Warn("old counts of senders cannot be forgotten", "error", err)
	}
}

// reportOn sends a domain its reports, day by day, and forgets what was in them.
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

// sendReport mails a report to all who take it. One repeated is recognised by the queue for an
// hour, and by its id by who gets it.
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
			r.Log.LogAttrs(ctx, slog.LevelInfo, "DMARC report is larger than its receiver takes",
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

// mailReport queues one mail (RFC 7489 section 7.2.1.1), without a return path: nobody wants to
// know that a report was not delivered.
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
