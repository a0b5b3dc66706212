package submit

import (
	"context"
	"fmt"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
)

// refusalNotice tells the owner of a rule that a group has refused the redirected message. The queue
// collects that for the owner's next notice. It cannot for a user's message.
func (r *router) refusalNotice(
	ctx context.Context, owner storage.Account, group string, refusal *Error,
) (messageCopy, error) {
	key := "not forwarded " + owner.Address + " " + group
	if r.user.ID == 0 {
		c := messageCopy{key: key, by: owner.Address, sender: r.from, external: queueEntries([]string{group}, storage.NotifyNever)}
		return c.refused(refusal), nil
	}

	t := r.texts(ctx, owner)
	return r.notice(owner, key, t("forward.subject", group), t("forward.text", group, r.message.describe(), refusal.Text))
}

// failureNotice returns the notice that a script has failed, unless its owner has had one today.
func (r *router) failureNotice(ctx context.Context, d *scripts.Decision) ([]messageCopy, error) {
	told := scripts.Told(d.Account)
	if _, had, err := r.service.cfg.Scripts.Marked(ctx, d.Account, told.Key); had || err != nil {
		return nil, err
	}

	owner, err := r.store.Account(ctx, d.Account)
	if err != nil {
		return nil, err
	}

	t := r.texts(ctx, owner)
	outcome := t("script.kept")
	if d.Plan == nil {
		outcome = t("script.continued")
	}

	c, err := r.notice(owner, "failure "+owner.Address, t("script.subject"),
		t("script.text", d.Failure.Script, r.message.describe(), d.Failure.Line, d.Failure.Text, outcome))

	// With a decision of its own, the notice is not filtered.
	c.scripted = true
	c.decisions = []scripts.Decision{{Account: d.Account, Marks: []scripts.Mark{told}}}
	return []messageCopy{c}, err
}

// notice returns a message from the server to an account.
func (r *router) notice(to storage.Account, key, subject, text string) (messageCopy, error) {
	id := deriveID(r.message.id, key)
	raw, err := notice.Compose(id, r.message.received, to.Address, subject, compose.Text(text)).Bytes()
	return messageCopy{key: key, accounts: []int64{to.ID}, notice: raw}, err
}

// texts returns the translator for notices in an account's language.
func (r *router) texts(ctx context.Context, reader storage.Account) notice.Translator {
	return notice.Texts(ctx, r.service.cfg.Preferences, reader.ID)
}

// messageID returns a Message-ID that a retry derives again.
func (s *Service) messageID(origin [32]byte, key string) string {
	return fmt.Sprintf("<%.16x@%s>", deriveID(origin, key), s.cfg.Hostname)
}

// describe returns the author and the subject as indented lines.
func (m *Message) describe() (lines string) {
	for _, name := range []string{"From", "Subject"} {
		value, _ := message.FindHeader(m.header, name)
		lines += fmt.Sprintf("    %s: %.200s\n", name, singleLine(message.DecodeHeader(value)))
	}
	return lines
}
