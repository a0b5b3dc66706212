package form

import (
	"cmp"
	"fmt"
	"net/mail"
	"regexp"
	"strings"
	"time"

	"trivet/hosting/rules"
	"trivet/internal/mail/compose"
)

// Message composes the mail for a submission to a form on a host. It is from noreply at domain. The
// result is nil if domain or the address of the form is invalid.
func (s *Submission) Message(f *rules.Form, host, domain string, now time.Time) []byte {
	parts := []compose.Part{compose.Text(s.summary())}
	for _, file := range s.Files {
		parts = append(parts, compose.Attachment(file.Name, file.Type, compose.Data(file.Content)))
	}
	m := compose.Message{
		From:          mail.Address{Name: "Web form", Address: "noreply@" + domain},
		To:            compose.Addresses(cmp.Or(f.Mail, "noreply@"+domain)),
		ReplyTo:       s.replyTo(),
		Subject:       cmp.Or(f.Subject, host+f.Path),
		Date:          now,
		ID:            compose.NewID(domain),
		AutoSubmitted: "auto-generated", // no automatic reply to what a stranger typed
		Body:          compose.Mixed(parts...),
	}
	raw, _ := m.Bytes()
	return raw
}

func (s *Submission) summary() string {
	var text strings.Builder
	if s.User != "" {
		fmt.Fprintf(&text, "Logged in as %s\n\n", s.User)
	}
	for _, f := range s.Fields { // marked and indented, so that no value can pass for another line
		fmt.Fprintf(&text, "- %s\n", strings.ReplaceAll(f.Name+": "+f.Value, "\n", "\n  "))
	}
	return text.String()
}

var (
	addressField = regexp.MustCompile(`(?i)^(e[-_]?)?mail$`)
	plainAddress = regexp.MustCompile(`^[\w.+'=-]{1,64}@[A-Za-z0-9.-]{3,253}$`)
)

func (s *Submission) replyTo() []mail.Address {
	for _, f := range s.Fields {
		address := strings.TrimSpace(f.Value)
		if addressField.MatchString(f.Name) && plainAddress.MatchString(address) {
			return compose.Addresses(address)
		}
	}
	return nil
}
