package app

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/mail"
	"slices"
	"strings"
	"time"
	"unicode"

	"trivet/internal/mail/compose"
)

const maxAttachments = 100

// outgoing is the argument of env.MAIL.send. The contents of the attachments are the call's body.
type outgoing struct {
	From                 address
	To, Cc, Bcc, ReplyTo []address
	Subject, Text, HTML  string
	Attachments          []attachment
}

type (
	address    struct{ Name, Email string }
	attachment struct {
		Filename, Type string
		Size           uint32
	}
)

func (e *event) mail(m outgoing, contents []byte) (reply, error) {
	if err := e.spend(Mails, max(len(m.To)+len(m.Cc)+len(m.Bcc), 1)); err != nil {
		return reply{}, err
	}
	message, err := m.message(contents)
	if err != nil {
		return reply{}, err
	}
	var to []string
	for _, a := range slices.Concat(message.To, message.Cc, message.Bcc) {
		to = append(to, a.Address)
	}
	message.Bcc = nil
	raw, err := message.Bytes()
	if err == nil {
		err = e.Send(e.ctx, message.From.Address, to, raw)
	}
	span := message.ID + " to " + strings.Join(to, ", ")
	return reply{head: map[string]string{"messageId": message.ID}, span: span}, err
}

// message validates the application's arguments and builds the message.
func (m outgoing) message(contents []byte) (*compose.Message, error) {
	if strings.ContainsAny(m.Subject, "\r\n\x00") {
		return nil, errors.New("a subject cannot have line breaks")
	}
	var invalid error
	parse := func(list ...address) (all []mail.Address) {
		for _, a := range list {
			parsed, err := a.parse()
			all, invalid = append(all, parsed), cmp.Or(invalid, err)
		}
		return all
	}
	out := &compose.Message{
		To: parse(m.To...), Cc: parse(m.Cc...), Bcc: parse(m.Bcc...), From: parse(m.From)[0],
		ReplyTo: parse(m.ReplyTo...), Subject: m.Subject, Date: time.Now(),
		AutoSubmitted: "auto-generated",
	}
	body, err := m.body(contents)
	out.ID, out.Body = compose.NewID(out.From.Address), body
	return out, cmp.Or(invalid, err)
}

func hasControl(text string) bool { return strings.ContainsFunc(text, unicode.IsControl) }

func (a address) parse() (mail.Address, error) {
	parsed, err := mail.ParseAddress(a.Email)
	if err != nil || hasControl(a.Name+a.Email) {
		return mail.Address{}, fmt.Errorf("invalid address %.200q", strings.TrimSpace(a.Name+" "+a.Email))
	}
	return mail.Address{Name: cmp.Or(a.Name, parsed.Name), Address: parsed.Address}, nil
}

func (m outgoing) body(contents []byte) (compose.Part, error) {
	if len(m.Attachments) > maxAttachments {
		return compose.Part{}, fmt.Errorf("more than %d attachments", maxAttachments)
	}
	var texts []compose.Part
	if m.Text != "" || m.HTML == "" {
		texts = append(texts, compose.ExactText("text/plain", m.Text))
	}
	if m.HTML != "" {
		texts = append(texts, compose.ExactText("text/html", m.HTML))
	}
	parts, rest := []compose.Part{compose.Alternative(texts...)}, bytes.NewBuffer(contents)
	for _, a := range m.Attachments {
		part, err := a.part(compose.Data(rest.Next(int(a.Size))))
		if err != nil {
			return compose.Part{}, err
		}
		parts = append(parts, part)
	}
	return compose.Mixed(parts...), nil
}

func (a attachment) part(content compose.Opener) (compose.Part, error) {
	mediaType, _, err := mime.ParseMediaType(cmp.Or(a.Type, "application/octet-stream"))
	switch {
	case err != nil || strings.HasPrefix(mediaType, "multipart/") || hasControl(a.Filename):
		return compose.Part{}, fmt.Errorf("invalid name or type of the attachment %.200q", a.Filename)
	case mediaType == "message/rfc822":
		return compose.AttachedMessage(a.Filename, content), nil
	}
	return compose.Attachment(cmp.Or(a.Filename, "attachment"), a.Type, content), nil
}
