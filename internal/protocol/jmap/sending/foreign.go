package sending

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

// foreign returns the messages that were scheduled by other ways than JMAP. They have no stored record,
// and appear as submissions for as long as they wait.
func (s *Service) foreign(ctx context.Context, account int64) ([]later.Message, error) {
	all, err := s.Later.Waiting(ctx, account)
	return slices.DeleteFunc(all, func(m later.Message) bool { return m.Via == later.JMAP }), err
}

// isForeign reports whether a submission has no stored record, which would have the status of its
// recipients.
func isForeign(r jmap.Record) bool { return r["deliveryStatus"] == nil }

// foreignRecords returns records for the foreign messages whose ids are wanted. A request of the mail API
// has no Email, so its emailId and threadId name nothing, as if the Email had been destroyed.
func (s *Service) foreignRecords(ctx context.Context, account int64, wanted func(string) bool) ([]record, error) {
	messages, err := s.foreign(ctx, account)
	if err != nil {
		return nil, err
	}
	messages = slices.DeleteFunc(messages, func(m later.Message) bool { return !wanted(m.ID) })
	if err := s.Later.Describe(ctx, messages); err != nil {
		return nil, err
	}
	var records []record
	for _, m := range messages {
		e := mail.Envelope{From: mail.EnvelopeAddress{Address: m.Sender}, To: []mail.EnvelopeAddress{}}
		for _, to := range m.Recipients {
			e.To = append(e.To, mail.EnvelopeAddress{Address: to})
		}
		envelope, _ := json.Marshal(e) // strings
		records = append(records, record{Trace: m.ID, Identity: m.Sender, Email: m.Content, Thread: cmp.Or(m.Thread, "T0"),
			SendAt: m.SendAt.UnixMilli(), Status: submissions.Pending, Envelope: string(envelope)})
	}
	return records, nil
}

// state returns the state of the stored records, followed by [stateSuffix].
func (s *Service) state(ctx context.Context, account int64) (string, error) {
	stored, err := s.Store.State(ctx, account)
	if err != nil {
		return "", err
	}
	foreign, err := s.foreign(ctx, account)
	return stored + stateSuffix(foreign), err
}

// stateSuffix returns a hash of the foreign messages, or "" if there are none.
// Once such a message is sent or canceled, /changes answers cannotCalculateChanges.
func stateSuffix(foreign []later.Message) string {
	if len(foreign) == 0 {
		return ""
	}
	hash := fnv.New64a()
	for _, m := range foreign {
		fmt.Fprintln(hash, m.ID)
	}
	return fmt.Sprintf("~%x", hash.Sum64())
}

func splitState(state string) (stored, suffix string) {
	stored, _, _ = strings.Cut(state, "~")
	return stored, state[len(stored):]
}
