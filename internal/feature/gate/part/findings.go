package part

import (
	"net/http"
	"time"

	"trivet/internal/feature/gate"
	"trivet/internal/feature/gate/state"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/web"
)

func (p *part) findings() []health.Finding {
	return append(ModeFindings(p.Gate.Mode()), ClockFindings(p.Gate.Clock.Status())...)
}

// ModeFindings returns a warning unless the server is active.
func ModeFindings(mode state.Mode) []health.Finding {
	f := health.Finding{Check: health.Say("activation"), Status: health.Warn, Advice: health.Say("activation-advice")}
	switch mode {
	case state.Active:
		return nil
	case state.Trial:
		f.Found = health.Say("activation-trial")
	default:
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
