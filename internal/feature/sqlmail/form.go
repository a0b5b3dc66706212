package sqlmail

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"trivet/internal/base/unicode15"
	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// Form describes the submission behind a message. Such a message has no account, so its row is signed:
// only the server can create one, and only for this database.
type Form struct {
	Host, Path, Mail string
	Client           string
	Trusted          bool
}

// OfferForms gives a site's database an outbox for its forms. It returns the ID of the database, or 0
// if another table has the name.
func (s *Service) OfferForms(ctx context.Context, name string, on storage.SQLSession) (int64, error) {
	l, err := s.owned(ctx, Operator, name)
	if err != nil {
		return 0, err
	}
	db := session{on}
	_, present, err := db.creation(ctx, "mail_outbox", outboxColumns, nil)
	if storage.KindOf(err) == storage.KindExists {
		return 0, nil
	}
	if err == nil && present == "" {
		err = db.setUpOutbox(ctx, l.Origin, l.Senders, false)
	}
	if err == nil && !l.Forms {
		err = s.state.Grant(ctx, l.Database, state.Forms, nil)
	}
	return l.Database, err
}

// FormRow returns the statement that adds the message of a form to a database's outbox.
func (s *Service) FormRow(ctx context.Context, database int64, f Form, m Message) (storage.SQLStatement, error) {
	described, _ := json.Marshal(f) // these types always encode
	files, _ := json.Marshal(append([]Attachment{}, m.Attachments...))
	r := row{Message: m, token: rand.Text()}
	signature, err := s.signForm(ctx, database, r, string(described))
	return statement("INSERT INTO mail_outbox (token, form, sender, recipient, reply_to, subject, text, attachments) "+
		"VALUES "+placeholders(8), r.token, signature+" "+string(described), m.Sender, m.Recipient,
		orNull(m.ReplyTo), m.Subject, m.Text, string(files)), err
}

func (s *Service) signForm(ctx context.Context, database int64, r row, described string) (string, error) {
	key, err := s.cfg.FormKey(ctx)
	mac := hmac.New(sha256.New, key)
	mac.Write(unicode15.Quotef("%d %q", database, []string{r.token, described, r.Sender, r.Recipient, r.Cc, r.Bcc}))
	return fmt.Sprintf("%x", mac.Sum(nil)[:16]), err
}

func (p *pass) prepareForm(ctx context.Context, entry *state.Sent, r row) error {
	signature, described, _ := strings.Cut(r.form, " ")
	want, err := p.signForm(ctx, p.database, r, described)
	if err != nil {
		return err
	}
	var f Form
	if !hmac.Equal([]byte(signature), []byte(want)) || json.Unmarshal([]byte(described), &f) != nil {
		return invalid("no form of this database has written the row; leave the column form empty")
	}
	if _, err := parseList("reply_to", r.ReplyTo); err != nil { // a visitor's typo; the text shows it
		r.ReplyTo = ""
	}
	d, err := r.draft()
	if err != nil {
		return err
	}
	raw, err := p.write(ctx, entry, d, "")
	if err == nil {
		entry.Results = []state.Result{{Address: keyOf(d.To[0]), State: state.Delivered}}
		entry.Deliveries, err = p.cfg.PrepareForm(ctx, f, entry.Trace, raw)
	}
	return err
}
