package submit

import (
	"context"
	"fmt"
	"net/mail"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
)

// refusalNotice tells the owner of a rule that a group has refused the redirected message.
func (r *router) refusalNotice(
	owner storage.Account, group string, refusal *Error,
) (messageCopy, error) {
	return r.notice(owner, "not forwarded "+owner.Address+" "+group, "Not forwarded to "+group,
		fmt.Sprintf("One of your rules forwards this message to %s:\n\n%s\n"+
			"The group refused it from that sender: %s\n\n"+
			"You still have the message. Forward it yourself, or change the rule.",
			group, r.message.describe(), refusal.Text))
}

// failureNotice returns the notice that a script has failed, unless its owner has had one today.
func (r *router) failureNotice(ctx context.Context, d *scripts.Decision) ([]messageCopy, error) {
	told := scripts.Told(d.Account)
	if _, had, err := r.service.scripts.Marked(ctx, d.Account, told.Key); had || err != nil {
		return nil, err
	}
	owner, err := r.store.Account(ctx, d.Account)
	if err != nil {
		return nil, err
	}
	outcome := "The message was kept for you: in the inbox, or in Junk if it is spam."
	if d.Plan == nil {
		outcome = "The script's other actions were carried out."
	}
	c, err := r.notice(owner, "failure "+owner.Address, "Your Sieve script failed",
		fmt.Sprintf("Your Sieve script %q failed on this message:\n\n%s\nLine %d: %s\n\n%s\n\n"+
			"Correct the script in the webmail, under Settings > Rules > Sieve scripts, or in the program that "+
			"wrote it. You get this notice at most once a day.",
			d.Failure.Script, r.message.describe(), d.Failure.Line, d.Failure.Text, outcome))
	// With a decision of its own, the notice is not filtered.
	c.scripted, c.decisions = true, []scripts.Decision{{Account: d.Account, Marks: []scripts.Mark{told}}}
	return []messageCopy{c}, err
}

// notice returns a message from the server to an account.
func (r *router) notice(to storage.Account, key, subject, text string) (messageCopy, error) {
	notice, err := (&compose.Message{
		From: mail.Address{Name: "Mail Delivery System",
			Address: "MAILER-DAEMON@" + r.service.cfg.Hostname},
		To:            []mail.Address{{Address: to.Address}},
		Subject:       subject,
		Date:          r.message.received,
		ID:            r.service.messageID(r.message.id, key),
		AutoSubmitted: "auto-generated",
		Body:          compose.Text(text),
	}).Bytes()
	return messageCopy{key: key, accounts: []int64{to.ID}, notice: notice}, err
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
