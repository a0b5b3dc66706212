package doctor

import (
	"context"
	"slices"
	"strings"
	"time"

	"trivet/node/health"
	senders "trivet/spam/sender"
	"trivet/spam/threat"
	"trivet/storage"
	"trivet/web"
)

// signaturesOld is the age at which virus signatures count as outdated. New ones are published
// daily.
const signaturesOld = 3 * 24 * time.Hour

// filterLists tests the block lists that the spam filter uses.
func (d *checkup) filterLists(ctx context.Context) []health.Finding {
	settings, err := d.node.spam.Senders.Settings(ctx)
	if err != nil {
		return failing(health.Say("spam-filter"), err)(ctx)
	}
	var questions []question
	for _, l := range settings.Lists {
		questions = append(questions, func(ctx context.Context) []health.Finding {
			return []health.Finding{d.listFinding(ctx, l)}
		})
	}
	return inParallel(ctx, questions)
}

// listFinding queries a list for the test entries that must and must not be listed (RFC 5782
// section 5).
func (d *checkup) listFinding(ctx context.Context, l senders.List) health.Finding {
	problem := senders.ListTest(ctx, d.dns, l)
	if problem == "" {
		return health.Finding{
			Check:  health.Say("block-list", l.Zone),
			Status: health.OK,
			Found:  health.Say("list-well"),
		}
	}
	return health.Finding{
		Check:  health.Say("block-list", l.Zone),
		Status: health.Warn,
		Found:  web.Verbatim(problem),
		Advice: health.Say("list-advice", l.Zone),
	}
}

// scanners checks clamd and rspamd, if they are configured.
func (d *checkup) scanners(ctx context.Context) []health.Finding {
	if d.node.Gate.CheckConnect() != nil {
		return nil
	}
	settings, err := d.node.spam.Senders.Settings(ctx)
	if err != nil {
		return failing(health.Say("spam-filter"), err)(ctx)
	}
	var findings []health.Finding
	if settings.Clamd != "" {
		findings = append(findings, clamdFinding(ctx, settings.Clamd, time.Now()))
	}
	if settings.Rspamd != "" {
		findings = append(findings, rspamdFinding(ctx, settings.Rspamd))
	}
	return findings
}

func clamdFinding(ctx context.Context, where string, now time.Time) health.Finding {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	f := health.Finding{Check: health.Say("clamd", where), Status: health.OK}
	clamd, err := threat.ParseClamd(where)
	if err == nil { // it may tell its version, and yet fail every scan
		_, err = clamd.Scan(ctx, strings.NewReader("A test of trivet doctor.\r\n"))
	}
	made := time.Time{}
	if err == nil {
		made, err = clamd.Signatures(ctx)
	}
	age := now.Sub(made)
	switch {
	case err == nil && age < signaturesOld:
		f.Found = health.Say("signatures-new", max(age, 0).Round(time.Hour))
	case err == nil:
		f.Status = health.Warn
		f.Found = health.Say("signatures-old", made.Format(time.DateOnly))
		f.Advice = health.Say("freshclam")
	case threat.IsUnsigned(err):
		f.Status = health.Warn
		f.Found = web.Verbatim(err.Error())
		f.Advice = health.Say("freshclam-own")
	default:
		f.Status, f.Found = health.Fail, web.Verbatim(err.Error())
		f.Advice = health.Say("clamd-advice")
	}
	return f
}

func rspamdFinding(ctx context.Context, url string) health.Finding {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := (threat.Rspamd{URL: url}).Ping(ctx); err != nil {
		return health.Finding{
			Check:  health.Say("rspamd", url),
			Status: health.Warn,
			Found:  web.Verbatim(err.Error()),
			Advice: health.Say("rspamd-advice"),
		}
	}
	return health.Finding{
		Check:  health.Say("rspamd", url),
		Status: health.OK,
		Found:  health.Say("answers"),
	}
}

// pages checks that the links in sender challenges and Junk digests can be opened, if any account
// uses them.
func (d *checkup) pages(ctx context.Context) []health.Finding {
	choices, err := d.node.Store.SpamChoices(ctx)
	if err != nil {
		return failing(health.Say("spam-filter"), err)(ctx)
	}
	if !slices.ContainsFunc(choices, func(c storage.SpamChoice) bool {
		return c.Digest || c.Challenge != storage.ChallengeOff
	}) {
		return nil
	}
	if _, err := d.node.PageURL(""); err != nil {
		return []health.Finding{{
			Check:  health.Say("links"),
			Status: health.Fail,
			Found:  web.Verbatim(err.Error()),
			Advice: health.Say("links-advice"),
		}}
	}
	return []health.Finding{{
		Check:  health.Say("links"),
		Status: health.OK,
		Found:  health.Say("links-well"),
	}}
}
