package fetch

import (
	"context"
	"slices"
	"testing"

	"trivet/internal/mail/keeper"
	"trivet/internal/mail/submit"
	"trivet/rule"
	"trivet/spf/dmarc"
	"trivet/storage"
)

func TestGroupJudgesTheAuthor(t *testing.T) {
	const team, member, outsider = "team@example.org", "cat@far.example", "eve@far.example"
	passed := dmarc.Verdict{Result: dmarc.Pass, Domain: "far.example"}
	for name, c := range map[string]struct {
		author   string
		verdict  dmarc.Verdict
		accepted bool
	}{
		"outsider":               {outsider, passed, false},
		"unauthenticated member": {member, dmarc.Verdict{}, false},
		"member":                 {member, passed, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.Must(f.CreateGroup(f.ctx, storage.Group{Address: team, Owner: f.ann.Address,
				Senders: storage.SendersMembers, Members: []string{f.ann.Address, member}}))
			f.Must(f.SetRules(f.ctx, f.ann.ID, []rule.Rule{{
				If:   rule.Condition{Test: rule.Contains, Headers: []string{sourceField}, Value: "ann at"},
				Then: []rule.Action{{Do: rule.Forward, Value: team}}}}))
			submitter := submit.New(submit.Config{Hostname: "mx.example.org",
				Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store,
				Logger: f.service.cfg.Log, Clock: f.Clock.Now,
				Limits: submit.Limits{Hourly: storage.SubmissionLimit{Messages: 1, Recipients: 1}}})
			f.service.cfg.Prepare = func(ctx context.Context, m submit.Fetched) ([]storage.Delivery, error) {
				m.Screen = func(_ context.Context, _ *submit.Transaction, m *submit.Message) error {
					m.Authentication = &submit.Authentication{DMARC: c.verdict}
					return nil
				}
				return submitter.PrepareFetched(ctx, m)
			}
			text := []byte("Return-Path: <" + c.author + ">\r\nFrom: " + c.author + "\r\nSubject: a\r\n\r\ntext\r\n")
			f.append(f.Clock.Now(), text)
			f.add(false)
			if c.accepted {
				f.after(0, "a a", "")
			} else {
				f.append(f.Clock.Now(), text) // refusals do not count towards the hourly limit
				f.after(0, "a a", "")
			}

			// The queue collects the refusals for one notice.
			var got []string
			for _, r := range f.Queued(storage.QueueFilter{}) {
				got = append(got, r.Address+" "+keeper.StatusOf(r.Reply))
				if reported := r.Notice&storage.NoticeFailed != 0; reported == c.accepted {
					t.Errorf("a report about %s is due: %v, want %v", r.Address, reported, !c.accepted)
				}
			}
			want := []string{team + " 550 5.7.2", team + " 550 5.7.2"}
			if c.accepted {
				want = []string{member + " "}
			}
			if !slices.Equal(got, want) {
				t.Errorf("the queue has %q, want %q", got, want)
			}
		})
	}
}
