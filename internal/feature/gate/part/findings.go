package part

import (
	"context"
	"net/http"
	"strings"
	"time"

	"trivet/internal/feature"
	"trivet/internal/feature/gate"
	"trivet/internal/feature/gate/state"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/web"
)

func (p *part) checks() []feature.Check {
	mode := func(context.Context) []health.Finding { return ModeFindings(p.Gate.Mode()) }
	clock := func(context.Context) []health.Finding { return ClockFindings(p.Gate.Clock.Status()) }

	return []feature.Check{
		{Topic: health.Backup, Run: mode},
		{Topic: health.Waiting, Run: p.waitingFindings},
		{Topic: health.Clock, Scope: feature.Machine, Run: clock},
	}
}

// mostNamed limits the items in a finding. 'trivet waiting' lists all.
const mostNamed = 40

// waitingFindings reports the work that waits for an activation, and the work that waits for a release.
func (p *part) waitingFindings(ctx context.Context) (all []health.Finding) {
	warn := func(found, advice health.Phrase) {
		all = append(all, health.Finding{ID: health.IDOf(found), Check: health.Say("waiting"), Status: health.Warn,
			Found: found, Advice: advice})
	}

	waiting, err := p.Gate.Waiting(ctx)
	if err != nil {
		warn(web.Verbatim(err.Error()), health.Say("see-doctor"))
	}
	if names := namesOf(waiting, gate.Inactive); names != "" {
		warn(health.Say("waiting-inactive", names), health.Say("activation-advice"))
	}
	if names := namesOf(waiting, gate.Inherited); names != "" {
		warn(health.Say("waiting-inherited", names), health.Say("waiting-advice"))
	}
	return all
}

// namesOf lists the work that waits for one reason.
func namesOf(waiting []gate.Waiting, reason gate.Reason) string {
	var names []string
	for _, w := range waiting {
		if w.Reason == reason {
			names = append(names, w.What)
		}
	}

	if len(names) > mostNamed {
		names = append(names[:mostNamed], "…")
	}
	return strings.Join(names, "; ")
}

// findings returns the reasons for which the gate is closed.
func (p *part) findings() []health.Finding {
	return append(ModeFindings(p.Gate.Mode()), ClockFindings(p.Gate.Clock.Status())...)
}

// ModeFindings returns a warning for a trial, and a failure for a copy.
func ModeFindings(mode state.Mode) []health.Finding {
	f := health.Finding{Check: health.Say("activation"), Status: health.Warn, Advice: health.Say("activation-advice")}
	switch mode {
	case state.Active:
		return nil
	case state.Trial:
		f.Found = health.Say("activation-trial")
	default:
		f.Status = health.Fail
		f.Found = health.Say("activation-copy")
	}
	return []health.Finding{f}
}

// ClockFindings returns a warning if the clock has jumped or disagrees with those of other nodes.
func ClockFindings(s gate.ClockStatus) []health.Finding {
	f := health.Finding{Check: health.Say("clock"), Status: health.Warn}
	switch {
	case s.Disagree != nil:
		f.Found = health.Say("clock-disagrees", minute(s.Time), health.Listed(s.Disagree))
		f.Advice = health.Say("keep-time")
	case s.Jumped:
		f.Found = health.Say("clock-jumped", minute(s.Time), minute(s.Expected))
		f.Advice = health.Say("clock-jumped-advice")
	default:
		return nil
	}
	return []health.Finding{f}
}

func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

const pathConfirm = "/clock/confirm"

func (p *part) mount(shell *web.Shell) error {
	shell.SetBanners(p.banners)
	shell.Mount("POST "+pathConfirm, web.Access{Role: web.Administrator}, p.postConfirm)
	return nil
}

// banners tells every visitor of a trial or a copy, and administrators of a doubtful clock too.
func (p *part) banners(v *web.Visit) (all []web.Banner) {
	admin := v.May(web.Administrator)
	for _, f := range ModeFindings(p.Gate.Mode()) {
		b := web.Banner{Text: f.Found}
		if admin {
			b.Advice = f.Advice
		}
		all = append(all, b)
	}
	if !admin {
		return all
	}
	clock := p.Gate.Clock.Status()
	for _, f := range ClockFindings(clock) {
		b := web.Banner{Text: f.Found, Advice: f.Advice}
		if clock.Disagree == nil {
			b.Button = health.Say("clock-confirm")
			b.Action = pathConfirm
		}
		all = append(all, b)
	}
	return all
}

func (p *part) postConfirm(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, err := p.confirmClock(r.Context(), control.Nothing{})
	p.journal.NoteChange(v.Account.Address, ConfirmClock.Name, "", err)
	if err == nil {
		http.Redirect(w, r, "/", http.StatusSeeOther)
	}
	return err
}
