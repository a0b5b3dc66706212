package mail

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/web"
)

const wholeDay = 24 * time.Hour

// vacationForm is the automatic reply as its form shows it.
type vacationForm struct {
	directory.AutoReply
	FirstDay, BackOn string
	Days             int // between two replies to a sender
}

func (m *settingsPages) vacationForm(ctx context.Context, v *web.Visit) (vacationForm, error) {
	reply, err := m.replies.AutoReply(ctx, v.Account.ID)
	days := cmp.Or(reply.Every/wholeDay, storage.DefaultVacationEvery/wholeDay)
	return vacationForm{reply, dayOf(reply.From, v.Zone), dayOf(reply.Until, v.Zone), int(days)}, err
}

func dayOf(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return ""
	}
	return t.In(zone).Format(time.DateOnly)
}

// changeVacation saves the automatic reply, and switches it on or off. One that is off keeps its text.
func (m *settingsPages) changeVacation(r *http.Request, v *web.Visit) error {
	reply, err := m.replies.AutoReply(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}

	reply.Address, reply.Enabled = v.Account.Address, r.PostFormValue("do") != "off"
	if reply.Enabled || r.PostForm.Has("text") { // the notice above the mail has only the button
		if err := readVacation(r, v.Zone, &reply); err != nil {
			return err
		}
	}
	if reply.Enabled && reply.Until.After(reply.From) && reply.Until.Before(m.now()) {
		return web.Refusal(storage.KindInvalid, "mail.problem-vacation-over")
	}
	return m.replies.SetAutoReply(r.Context(), reply)
}

// readVacation updates a reply from its form. That has only whole days, so untouched times stay.
func readVacation(r *http.Request, zone *time.Location, reply *directory.AutoReply) error {
	reply.Subject = oneLine(r.PostFormValue("subject"))
	withLF := strings.NewReplacer("\r\n", "\n").Replace
	if text := withLF(r.PostFormValue("text")); text != withLF(reply.Text) {
		reply.Text, reply.HTML, reply.GeneratedText = text, "", false
	}

	for name, into := range map[string]*time.Time{"from": &reply.From, "until": &reply.Until} {
		if text := r.PostFormValue(name); text == "" {
			*into = time.Time{}
		} else if text != dayOf(*into, zone) {
			day, err := time.ParseInLocation(time.DateOnly, text, zone)
			if err != nil {
				return web.Refusal(storage.KindInvalid, "admin.form-day", text)
			}
			*into = day
		}
	}

	const maxDays = 365
	days, err := strconv.Atoi(r.PostFormValue("days"))
	if err != nil || days < 1 || days > maxDays || reply.Enabled && strings.TrimSpace(reply.Text) == "" {
		return web.Refusal(storage.KindInvalid, "mail.problem-vacation")
	}
	if every := time.Duration(days) * wholeDay; every != reply.Every.Truncate(wholeDay) {
		reply.Every = every
	}
	return nil
}
