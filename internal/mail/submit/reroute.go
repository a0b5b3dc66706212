package submit

import (
	"context"
	"slices"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/recorded"
	"trivet/spf"
	"trivet/spf/arc"
	"trivet/spf/dmarc"
	"trivet/storage/message"
)

// reroute is Route for a queued message. Its header has the results of the checks at its arrival.
func (t *Transaction) reroute(ctx context.Context, m *Message) (err error) {
	m.delivered = slices.Clone(m.header)
	m.header = message.WithoutFields(m.header, func(f message.Field) bool { return f.Is("Return-Path") })
	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}

	if t.own.Submitter == 0 {
		m.Authentication = t.router(m).recordedAuthentication(ctx)
	} else if authors := authorsOf(m.header); len(authors) > 0 { // it may not have been signed
		m.setAuthor(authors[0])
	}
	return t.findCopies(ctx, m)
}

var (
	recordedResults = lazyregexp.New(`(?s)^[^;]*;\s*(.*\S)`)
	recordedChain   = lazyregexp.New(`(?:^|;)\s*arc=(pass|fail)\b`)
)

// recordedAuthentication returns what this server has noted of a delivered message, or nil if another server
// has not sent it.
func (r *router) recordedAuthentication(ctx context.Context) *Authentication {
	header := r.message.delivered
	field, _ := message.FindHeader(header, "Authentication-Results")
	results := recordedResults.FindStringSubmatch(field)
	if !recorded.Direct(header) || results == nil {
		return nil
	}

	noted := recorded.Read(header)
	a := &Authentication{SPF: spf.Result(noted.SPF), DMARC: r.authorsVerdict(ctx), ARC: arc.None, Results: results[1:]}
	a.DMARC.Result = dmarc.Result(noted.DMARC)
	if chain := recordedChain.FindStringSubmatch(results[1]); chain != nil {
		a.ARC = arc.Status(chain[1])
	}
	return a
}
