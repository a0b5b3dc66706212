package settings

import (
	"cmp"
	"context"
	"strings"

	"trivet/internal/protocol/jmap"
	"trivet/storage"
	"trivet/storage/message"
)

const defaultReply = "I am away and will read your message when I return."

var errSingleton = jmap.Errorf("singleton", `an account has exactly one such record; update "singleton"`)

func (s *service) vacationModule() jmap.Module {
	t := &table{name: "VacationResponse", load: s.vacation, update: s.updateVacation,
		properties: []string{"isEnabled", "fromDate", "toDate", "subject", "textBody", "htmlBody"},
		create:     func(context.Context, *jmap.Call, jmap.Object) (string, error) { return "", errSingleton },
		destroy:    func(context.Context, *jmap.Call, jmap.Record) error { return errSingleton },
	}
	m := t.module("urn:ietf:params:jmap:vacationresponse")
	m.Accounts = jmap.OwnAccount(nil)
	return m
}

func (s *service) vacation(ctx context.Context, u *jmap.User) ([]jmap.Record, error) {
	r, err := s.store.People.AutoReply(ctx, u.Account.ID)
	if r.GeneratedText {
		r.Text = ""
	}
	return []jmap.Record{{"id": "singleton", "isEnabled": r.Enabled,
		"fromDate": jmap.UTCDate{Time: r.From}, "toDate": jmap.UTCDate{Time: r.Until},
		"subject": orNull(r.Subject), "textBody": orNull(r.Text), "htmlBody": orNull(r.HTML)}}, err
}

func (s *service) updateVacation(ctx context.Context, c *jmap.Call, _ jmap.Record, changed jmap.Object) error {
	r, err := s.store.People.AutoReply(ctx, c.Account)
	if err != nil {
		return err
	}
	if r.GeneratedText {
		r.Text = ""
	}
	from, until := jmap.UTCDate{Time: r.From}, jmap.UTCDate{Time: r.Until}
	if err := changed.Decode(jmap.Record{"isEnabled": &r.Enabled, "fromDate": &from, "toDate": &until,
		"subject": &r.Subject, "textBody": &r.Text, "htmlBody": &r.HTML}); err != nil {
		return err
	}
	r.Address, r.From, r.Until = c.User.Account.Address, from.Time, until.Time
	if r.GeneratedText = r.Text == ""; r.GeneratedText {
		r.Text = cmp.Or(message.TextFromHTML(strings.NewReader(r.HTML), storage.MaxVacationText), defaultReply)
	}
	return s.store.People.SetAutoReply(ctx, r)
}
