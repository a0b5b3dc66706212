package mail

import (
	"context"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/web"
)

// conversationPattern matches the path of a conversation, and captures its mailbox and UID.
var conversationPattern = regexp.MustCompile(`^/mail/(?:b|all|starred|search)/(\d+)/(\d+)(?:\?|$)`)

// locate sets the form's Back to the conversation that the draft belongs to, and returns the message
// in that path. It prefers the path that the user came from. Without a conversation, it returns nil
// and sets Back to the start page. Both Back and Source follow their messages if those were moved.
func (c *composeForm) locate(ctx context.Context, u *service.User) (*service.Message, error) {
	source, err := c.followSource(ctx, u)
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	if m, err := c.followBack(ctx, u); !isNotFound(err) {
		return m, err
	}
	if source != nil {
		c.Back = permalink(source.Ref(), source.MessageID)
		return source, nil
	}

	all, err := u.Mailboxes(ctx)
	c.Back = folderPath(all.ByUse(u.Account.ID, service.UseInbox).ID)
	return nil, err
}

// followBack returns the message whose conversation Back names, and gives Back its present place.
func (c *composeForm) followBack(ctx context.Context, u *service.User) (*service.Message, error) {
	match := conversationPattern.FindStringSubmatch(localBack(c.Back))
	back, err := url.Parse(c.Back)
	if match == nil || err != nil {
		return nil, service.ErrNoMessage
	}

	ref := parseRef(match[1] + "." + match[2])
	m, err := u.Follow(ctx, ref, parseID(back.Query().Get("m")))
	if err != nil {
		return nil, err
	}
	if m.Ref() != ref {
		c.Back = movedPath(back, &m)
	}
	return &m, nil
}

// pageAround returns the page for a form: that of its conversation, if it has one.
func (m *composer) pageAround(r *http.Request, v *web.Visit, c *composeForm) (*pageData, error) {
	requested, err := c.locate(r.Context(), m.user(v))
	if err != nil {
		return nil, err
	}
	source, _ := parseSource(c.Source)
	if requested == nil || r.URL.Query().Has("alone") {
		return m.newPage(r, v)
	}

	q := r.URL.Query()
	shown := url.Values{"show": append(q["show"], refName(source)), "images": q["images"], "light": q["light"]}
	return m.reader.conversationAt(r, v, withParameters(c.Back, shown), requested)
}

// conversationAt returns the page of a message's conversation, for a request to another path than its own.
func (m *reader) conversationAt(r *http.Request, v *web.Visit, path string, requested *service.Message) (*pageData, error) {
	address, err := url.Parse(path)
	if err != nil {
		return m.newPage(r, v)
	}

	reading := r.Clone(r.Context())
	reading.URL = address
	reading.SetPathValue("mailbox", idText(requested.Mailbox))
	p, err := m.pageWithList(reading, v, requested.Ref())
	if err != nil {
		return nil, err
	}
	p.Result = parseActionResult(r)
	p.Thread, err = m.readConversation(reading, v, p, requested)
	return p, err
}

// newerMessage names the authors of a conversation's last message, and of the earlier one that a form is about.
type newerMessage struct{ From, Answered string }

// Newer returns nil unless the form answers or forwards a message that is not the last.
func (p *pageData) Newer() *newerMessage {
	source, _ := parseSource(p.Compose.Source)
	messages := p.Thread.Messages
	i := slices.IndexFunc(messages, func(m messageView) bool { return m.ref == source })
	if i < 0 || i == len(messages)-1 {
		return nil
	}
	return &newerMessage{p.Thread.Last().From.Shown(), messages[i].From.Shown()}
}

// findSource returns the sourceName of the message that a stored draft answers or forwards, or "".
func (d *draft) findSource(ctx context.Context, u *service.User) (string, error) {
	id, mark := d.InReplyTo, service.MarkAnswered
	if id == "" {
		id, mark = d.References[strings.LastIndexByte(d.References, ' ')+1:], service.MarkForwarded
	}
	if id == "" {
		return "", nil
	}
	threads, err := u.Threads(ctx, d.stored)
	if err != nil {
		return "", err
	}
	messages, err := u.Messages(ctx, newestWith(threads[d.stored], MaxThread, d.stored))
	for _, m := range messages {
		if m.ParseEnvelope().MessageID == id {
			return sourceName(&m, mark), err
		}
	}
	return "", err
}
