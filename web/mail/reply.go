package mail

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/internal/quotation"
)

// responseForm opens a message, and begins the form that answers or forwards it. The parameter "m" finds
// it after a move. The caller must close the form.
func (m *composer) responseForm(
	r *http.Request, v *web.Visit, parameter string, mark service.Mark,
) (*composeForm, *service.Content, error) {
	ctx, u, q := r.Context(), m.user(v), r.URL.Query()
	found, err := u.Follow(ctx, parseRef(q.Get(parameter)), parseID(q.Get("m")))
	if err != nil {
		return nil, nil, err
	}

	original, err := openForEditing(ctx, u, found.Ref())
	if err != nil {
		return nil, nil, err
	}
	d := &draft{References: original.ReplyReferences(), source: original}
	return &composeForm{draft: d, Source: sourceName(&found, mark),
		Quoted: original.MessageID, Back: q.Get("back")}, original, nil
}

// replyForm begins a reply (RFC 5322 section 3.6.4). With all=1 it goes to all recipients.
func (m *composer) replyForm(
	r *http.Request, v *web.Visit, identities service.Identities,
) (*composeForm, error) {
	c, original, err := m.responseForm(r, v, "reply", service.MarkAnswered)
	if err != nil {
		return nil, err
	}
	defer c.close()
	reply, err := m.user(v).Reply(r.Context(), original, identities)
	if err != nil {
		return nil, err
	}
	c.To = typedList(people(reply.To))
	if r.URL.Query().Get("all") == "1" {
		c.Cc = typedList(people(reply.Cc))
	}
	e := original.ParseEnvelope()
	c.Subject, c.InReplyTo = withPrefix("Re: ", subjectOf(e), "re:", "aw:"), e.MessageID
	from := identity{reply.From}
	body, err := m.quoteBody(v, original, service.MarkAnswered)
	c.Text, c.quote = from.signatureText(), body.quote
	switch {
	case errors.Is(err, quotation.ErrTooLarge):
		c.Problem = v.T("compose.too-large-to-quote")
	case err != nil:
		return nil, err
	case c.quote.HTML == "":
		c.Text += "\n\n" + m.attribution(v, original) + "\n" + quote(body.Text)
	}
	c.setSender(from)
	return c, nil
}

// reply shows the form for a reply, which continues its draft if there is one.
func (m *composer) reply(w http.ResponseWriter, r *http.Request, v *web.Visit, identities service.Identities) error {
	c, err := m.replyForm(r, v, identities)
	if err != nil {
		return err
	}
	drafts, err := m.user(v).DraftReplies(r.Context())
	if err != nil {
		return err
	}
	if begun := drafts[c.InReplyTo]; begun != nil {
		d, err := openLatestDraft(r.Context(), m.user(v), begun.Ref(), begun.ParseEnvelope().MessageID)
		if err != nil {
			return err
		}
		defer d.close()
		added := d.addCopies(c.Cc) // it may have begun as a reply to the author alone
		c = &composeForm{draft: d, Source: c.Source, Back: c.Back, addedCc: added}
	}
	return m.showForm(w, r, v, c, http.StatusOK)
}

// addCopies adds a typed list to Cc and returns it, unless one of its people is a recipient already: the
// user may have removed the others.
func (d *draft) addCopies(list string) string {
	parse := func(typed string) []person { return people(message.ParseAddressList(typed)) }
	present := slices.Concat(parse(d.To), parse(d.Cc), parse(d.Bcc))
	isPresent := func(p person) bool {
		return slices.ContainsFunc(present, func(q person) bool { return strings.EqualFold(p.Address, q.Address) })
	}
	if list == "" || slices.ContainsFunc(parse(list), isPresent) {
		return ""
	}

	if d.Cc != "" {
		d.Cc += ", "
	}
	d.Cc += list
	return list
}

// forwardForm begins a forward. With attach=1, or if it is too large to be quoted, the message
// becomes an attachment.
func (m *composer) forwardForm(
	r *http.Request, v *web.Visit, identities service.Identities,
) (*composeForm, error) {
	c, original, err := m.responseForm(r, v, "forward", service.MarkForwarded)
	if err != nil {
		return nil, err
	}
	defer c.close()
	e := original.ParseEnvelope()
	c.Subject = withPrefix("Fwd: ", subjectOf(e), "fwd:", "fw:", "wg:")
	reply, err := m.user(v).Reply(r.Context(), original, identities)
	if err != nil {
		return nil, err
	}
	from := identity{reply.From}
	attach := r.URL.Query().Get("attach") == "1"
	if !attach {
		c.draftBody, err = m.quoteBody(v, original, service.MarkForwarded)
	}
	if attach || errors.Is(err, quotation.ErrTooLarge) {
		c.Files, c.Carried = make([]draftFile, 1), carriedMessage
		c.Files[0], err = attachedMessage(original)
	} else {
		c.Carried = carriedFiles
		c.Text = "\n\n" + v.T("mail.forwarded-head", typedList(people(e.From)),
			original.InternalDate.In(v.Zone).Format("2006-01-02 15:04"), subjectOf(e),
			typedList(people(e.To))) + "\n\n" + c.Text
	}
	if err != nil {
		return nil, err
	}
	c.Text = from.signatureText() + c.Text
	c.setSender(from)
	if len(c.Files) == 0 {
		c.Carried = ""
	}
	c.numberFiles()
	return c, nil
}

// What a forward takes from its source when it is first saved.
const (
	carriedFiles   = "files"
	carriedMessage = "message"
)

// withPrefix adds a prefix to a subject, unless that starts with one of the known ones.
func withPrefix(prefix, subject string, known ...string) string {
	for _, k := range known {
		if strings.HasPrefix(strings.ToLower(subject), k) {
			return subject
		}
	}
	return prefix + subject
}

// quote prefixes each line of a text with ">".
func quote(text string) string {
	var b strings.Builder
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		if strings.HasPrefix(line, ">") || line == "" {
			b.WriteString(">" + line + "\n")
		} else {
			b.WriteString("> " + line + "\n")
		}
	}
	return b.String()
}
