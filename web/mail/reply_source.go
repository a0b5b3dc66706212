package mail

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
)

// sourceName names the message that a draft answers or forwards: "PLACE:MARK:CONTENT". The message will get the mark,
// and the id of its content finds it after a move.
func sourceName(m *service.Message, mark service.Mark) string {
	return refName(m.Ref()) + ":" + string(mark) + ":" + idText(m.MessageID)
}

// sourceFields splits a sourceName into the fields of a form or URL. Nodes of 0.7.0 read only "source".
func sourceFields(name string) url.Values {
	place, rest, found := strings.Cut(name, ":")
	if !found {
		return url.Values{}
	}

	mark, content, _ := strings.Cut(rest, ":")
	return url.Values{"source": {place + ":" + mark}, "original": {content}}
}

// sourceIn joins what sourceFields has split.
func sourceIn(field func(string) string) string {
	if field("source") == "" || field("original") == "" {
		return field("source")
	}
	return field("source") + ":" + field("original")
}

// SourceFields returns the hidden fields that name the form's source.
func (c *composeForm) SourceFields() url.Values { return sourceFields(c.Source) }

// sourceOf returns the sourceName of an entry of the outbox, which lacks the content, or "".
func sourceOf(o storage.Outgoing) string {
	if o.SourceUID == 0 {
		return ""
	}
	return refName(service.Ref{Mailbox: o.SourceMailbox, UID: o.SourceUID}) + ":" + o.SourceFlag
}

// parseSource returns the place and the mark in a sourceName. Its results are zero for anything else.
func parseSource(name string) (service.Ref, service.Mark) {
	place, rest, _ := strings.Cut(name, ":")
	mark, _, _ := strings.Cut(rest, ":")
	return parseRef(place), service.Mark(mark)
}

// followSource returns the message that the form answers or forwards, and gives Source its present place.
func (c *composeForm) followSource(ctx context.Context, u *service.User) (*service.Message, error) {
	if c.Source == "" {
		return nil, service.ErrNoMessage
	}

	ref, mark := parseSource(c.Source)
	content := parseID(c.Source[strings.LastIndexByte(c.Source, ':')+1:])
	m, err := u.Follow(ctx, ref, cmp.Or(content, c.Quoted))
	if err != nil {
		return nil, err
	}

	c.Source = sourceName(&m, mark)
	return &m, nil
}
