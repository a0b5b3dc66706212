package mail

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// ScheduledPreference has the summaries of an account's scheduled drafts, as JSON. The outbox knows only a
// draft's UID, so if a mail client changes or deletes the draft, nothing else could say which message is not sent.
const ScheduledPreference = "mail.scheduled"

// summarizedAfter is the least delay for which a draft gets a summary. Ordinary mail thus costs no further write.
const summarizedAfter = time.Minute

// scheduledSummary describes a draft for the notice that it is missing.
type scheduledSummary struct {
	Subject string `json:"subject"`
	To      string `json:"to"`
	Due     string `json:"due"` // in the zone in which it was scheduled
}

func summaryKey(o storage.Outgoing) string { return fmt.Sprint(o.Mailbox, o.UID, o.Due.Unix()) }

// summarizeScheduled reads the summary of an entry's draft, unless that is about to leave or cannot be read.
func (u *User) summarizeScheduled(ctx context.Context, o storage.Outgoing) (_ scheduledSummary, found bool) {
	if o.Due.Before(u.service.now().Add(summarizedAfter)) {
		return scheduledSummary{}, false
	}
	draft, err := u.Message(ctx, Ref{o.Mailbox, o.UID})
	if err != nil {
		return scheduledSummary{}, false
	}

	e := draft.ParseEnvelope()
	var to []string
	for _, a := range slices.Concat(e.To, e.Cc, e.Bcc) {
		if a.Kind == message.Mailbox {
			to = append(to, a.Addr())
		}
	}

	const maxLength = 150
	return scheduledSummary{
		Subject: textutil.Abbreviate(message.DecodeHeader(e.Subject), maxLength),
		To:      textutil.Abbreviate(strings.Join(to, ", "), maxLength),
		Due:     o.Due.In(draft.InternalDate.Location()).Format("2006-01-02 15:04 -07:00"),
	}, true
}

// scheduledSummaries returns the stored summaries by [summaryKey].
func (u *User) scheduledSummaries(ctx context.Context) (summaries map[string]scheduledSummary, _ error) {
	preferences, err := u.store.Preferences(ctx, u.Account.ID)
	_ = json.Unmarshal([]byte(preferences[ScheduledPreference]), &summaries) // absent means none
	return summaries, err
}

// outboxChanged updates the summaries, and tells the colleagues who work in the mailbox of the answered message.
// Sending depends on neither.
func (u *User) outboxChanged(ctx context.Context, source int64) {
	u.announceWork(ctx, source)
	if err := u.updateSummaries(ctx); err != nil {
		u.service.log.Debug("cannot store the summaries of scheduled drafts", "error", err)
	}
}

// updateSummaries keeps a summary of each scheduled draft, as far as a preference has room, and drops the others.
func (u *User) updateSummaries(ctx context.Context) error {
	stored, err := u.scheduledSummaries(ctx)
	if err != nil {
		return err
	}
	entries, err := u.store.Outbox(ctx, u.Account.ID)
	if err != nil {
		return err
	}

	summaries, text := map[string]scheduledSummary{}, ""
	for _, o := range entries {
		key := summaryKey(o)
		summary, found := stored[key]
		if !found {
			summary, found = u.summarizeScheduled(ctx, o)
		}
		if !found {
			continue
		}

		summaries[key] = summary
		if longer, _ := json.Marshal(summaries); len(longer) <= mailbox.MaxPreference { // strings always encode
			text = string(longer)
		} else {
			delete(summaries, key)
		}
	}

	if maps.Equal(summaries, stored) {
		return nil
	}
	return u.store.SetPreference(ctx, u.Account.ID, ScheduledPreference, text)
}
