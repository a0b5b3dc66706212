package mail

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	service "trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/web"
)

// scheduledPage lists the account's scheduled mail, including that of JMAP and the mail API.
type scheduledPage struct{ Messages []later.Message }

func (m *composer) listScheduled(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	messages, err := m.later.List(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	p.Waiting = &scheduledPage{messages}
	return m.render(w, r, v, p, "mail.scheduled", http.StatusOK)
}

func (m *composer) cancelScheduled(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	messages, err := m.later.List(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}

	// Cancelling the webmail's own message loses nothing: it becomes a draft.
	ofProgram := func(one later.Message) bool { return one.ID == r.PathValue("id") && one.Via != later.Webmail }
	if slices.ContainsFunc(messages, ofProgram) {
		q := web.Question{Text: v.T("mail.scheduled-confirm"), Button: "mail.scheduled-cancel", Back: "/mail/scheduled"}
		if err := web.Ask(r, q); err != nil {
			return err
		}
	}

	if err := m.later.Cancel(r.Context(), v.Account.ID, r.PathValue("id")); err != nil {
		return err
	}
	return redirect(w, r, withResult("/mail/scheduled", "canceled"))
}

const schedulePrefix = "send~"

// scheduleName returns the value with which Undo schedules a draft again: "send~CONTENT~TIME~SOURCE".
func scheduleName(draft service.Unscheduled) string {
	return fmt.Sprintf("%s%d~%d~%s", schedulePrefix, draft.Content, draft.Entry.Due.UnixMilli(), sourceOf(draft.Entry))
}

func isSchedule(undo string) bool { return strings.HasPrefix(undo, schedulePrefix) }

// reschedule schedules the drafts that Undo has moved back. If one cannot be scheduled, the result says so.
func (a *action) reschedule(ctx context.Context, moves []service.Moved) {
	var back []service.Ref
	for _, moved := range moves {
		back = slices.Concat(back, moved.To.Refs())
	}

	for _, value := range a.request.PostForm["undo"] {
		parts := strings.Split(value, "~")
		if !isSchedule(value) || len(parts) != 4 {
			continue
		}

		s := service.Submission{Due: time.UnixMilli(parseID(parts[2]))}
		s.Source, s.Mark = parseSource(parts[3])
		if err := a.mailUser.Reschedule(ctx, back, parseID(parts[1]), s); err != nil {
			a.result = actionResult{Action: "unscheduled"}
		} else if a.result.Action == "undo" {
			a.result.Action, a.result.Until = "rescheduled", s.Due
		}
	}
}
