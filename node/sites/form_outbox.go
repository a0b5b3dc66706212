package sites

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"trivet/hosting"
	"trivet/hosting/form"
	"trivet/hosting/rules"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/node/entrance"
	"trivet/node/control"
	"trivet/storage"
)

// NewOutbox returns the service for cfg, through which forms then send their mail.
func NewOutbox(s *Service, cfg sqlmail.Config) *sqlmail.Service {
	cfg.PrepareForm = s.forms.prepareRow
	cfg.Notify = s.forms.outbound.Notify
	s.forms.outbox = sqlmail.New(cfg)
	return s.forms.outbox
}

// outboxRow returns the statement that mails a submission.
func (s *forms) outboxRow(
	ctx context.Context, database int64, origin sqlmail.Form, f *rules.Form, sent *form.Submission,
) (storage.SQLStatement, error) {
	m := sqlmail.Message{Sender: "Web form <noreply@" + domainOf(origin) + ">", Recipient: f.Mail,
		Subject: strings.Join(strings.Fields(cmp.Or(f.Subject, origin.Host+f.Path)), " "), Text: sent.Summary()}
	for _, a := range sent.ReplyTo() {
		m.ReplyTo = a.Address
	}
	for _, file := range sent.Files {
		m.Attachments = append(m.Attachments,
			sqlmail.Attachment{Filename: cmp.Or(file.Name, "file"), ContentType: file.Type, Content: file.Content})
	}
	return s.outbox.FormRow(ctx, database, origin, m)
}

// prepareRow implements PrepareForm of [sqlmail.Config].
func (s *forms) prepareRow(
	ctx context.Context, origin sqlmail.Form, trace string, text []byte,
) (all []storage.Delivery, _ error) {
	m, err := s.judge(ctx, origin, trace, text)
	if err == nil {
		all, err = entrance.New(s.Replica).PrepareOwn(ctx, m.once(trace))
	}
	if errors.Is(err, hosting.ErrSpam) || err == nil && len(all) == 0 {
		return nil, control.Invalid("form "+origin.Path, "%w", hosting.ErrSpam)
	}
	return all, err
}
