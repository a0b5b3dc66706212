package form

import (
	"cmp"
	"fmt"
	"net/mail"
	"strings"
	"time"

	"trivet/hosting/rules"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/compose"
)

// Message composes the mail for a submission to a form on a host. It is from noreply at domain. The
// result is nil if domain or the address of the form is invalid.
func (s *Submission) Message(f *rules.Form, host, domain string, now time.Time) []byte {
	parts := []compose.Part{compose.Text(s.Summary())}
	for _, file := range s.Files {
		parts = append(parts, compose.Attachment(file.Name, file.Type, compose.Data(file.Content)))
	}
	m := compose.Message{
		From:          mail.Address{Name: "Web form", Address: "noreply@" + domain},
		To:            compose.Addresses(cmp.Or(f.Mail, "noreply@"+domain)),
		ReplyTo:       s.ReplyTo(),
		Subject:       cmp.Or(f.Subject, host+f.Path),
		Date:          now,
		ID:            compose.NewID(domain),
		AutoSubmitted: "auto-generated", // no automatic reply to what a stranger typed
		Body:          compose.Mixed(parts...),
	}
	raw, _ := m.Bytes()
	return raw
}

// Summary returns the text of the mail.
func (s *Submission) Summary() string {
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
	addressField = lazyregexp.New(`(?i)^(e[-_]?)?mail$`)
	plainAddress = lazyregexp.New(`^[\w.+'=-]{1,64}@[A-Za-z0-9.-]{3,253}$`)
)

// ReplyTo returns the visitor's address, if a field has one.
func (s *Submission) ReplyTo() []mail.Address {
	for _, f := range s.Fields {
		address := strings.TrimSpace(f.Value)
		if addressField.MatchString(f.Name) && plainAddress.MatchString(address) {
			return compose.Addresses(address)
		}
	}
	return nil
}
