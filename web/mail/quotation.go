package mail

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/internal/mail/compose"
	"trivet/web"
	"trivet/web/mail/internal/quotation"
	"trivet/web/mail/richtext"
)

// maxEditedQuote is the most plain text that is quoted within the editor, in bytes. With its markup,
// more might exceed richtext.MaxMarkup.
const maxEditedQuote = 64 << 10

// quoted is a quotation with its embedded pictures. The zero value quotes nothing.
type quoted struct {
	quotation.Quotation
	pictures []numberedPart
	from     *service.Content // the message that has the pictures
}

func contentID(n numberedPart) string { return strings.Trim(n.part.ID, "<> ") }

// takePictures finds the quotation's pictures among some parts of a message.
func (q *quoted) takePictures(c *service.Content, parts []numberedPart) {
	wanted := q.ContentIDs()
	for _, n := range parts {
		if wanted[contentID(n)] && n.part.Type == "image" {
			q.pictures, wanted[contentID(n)] = append(q.pictures, n), false
		}
	}
	q.from = c
}

// pictureParts returns the pictures for the MIME writer, except those with a Content-ID in use.
func (q *quoted) pictureParts(used map[string]bool) (parts []compose.Part) {
	for _, n := range q.pictures {
		if !used[contentID(n)] {
			parts = append(parts, storedFile(q.from, n).part)
		}
	}
	return parts
}

// attribution returns the line above the quotation in a reply.
func (m *composer) attribution(v *web.Visit, original *service.Content) string {
	date := v.When(original.InternalDate, m.now().AddDate(1, 0, 0)) // always with its year
	return v.T("mail.wrote", authorOf(original.ParseEnvelope()).Shown(), date)
}

// quoteBody returns the body of a message for a reply or a forward. Short plain text is for the
// editor, and anything else becomes a quotation. It may fail with quotation.ErrTooLarge.
//
// A message with more HTML than quotation.MaxSize is always forwarded as an attachment.
func (m *composer) quoteBody(
	v *web.Visit, c *service.Content, mark service.Mark,
) (b draftBody, _ error) {
	plan := planBody(c.Root)
	inside, err := readWrapped(c, plan)
	if err != nil {
		return b, err
	}

	if len(inside.text) <= maxEditedQuote && !slices.ContainsFunc(plan.texts, func(t numberedPart) bool {
		return t.part.Subtype == "html" || decodedSize(t.part) > maxEditedQuote
	}) {
		b, err = readDraftBody(c)
		b.Files = inside.replace(b.Files)
		if inside.addsTo(b.Text) {
			b.Text = strings.TrimLeft(b.Text+"\n"+inside.text, "\n")
		}
		return b, err
	}

	shown := ""
	for _, t := range plan.texts {
		text, err := readText(c.Body, t.part, quotation.MaxSize+1)
		if err != nil {
			return b, err
		}
		if t.part.Subtype != "html" && len(text) <= quotation.MaxSize {
			shown, text = text, richtext.Editable(unflow(t.part, text))
		}
		if err := b.quote.Add(text); err != nil {
			return draftBody{}, err
		}
	}
	if inside.addsTo(shown) {
		if len(inside.text) > quotation.MaxSize {
			return draftBody{}, quotation.ErrTooLarge
		}
		if err := b.quote.Add(richtext.Editable(inside.text)); err != nil {
			return draftBody{}, err
		}
	}

	if mark == service.MarkAnswered {
		b.quote.Cite(m.attribution(v, c))
	}
	b.quote.takePictures(c, slices.Concat(plan.inline, plan.files))
	b.addFiles(c, plan)
	b.Files = inside.replace(b.Files)
	return b, nil
}

// addQuotation quotes the source of a draft that has no stored version, and adds the files that a forward
// carries.
func (m *composer) addQuotation(ctx context.Context, v *web.Visit, d *postedDraft) error {
	ref, mark := parseSource(d.Source)
	original, err := openForEditing(ctx, m.user(v), ref)
	if d.unquoted = isNotFound(err); d.unquoted {
		return nil
	} else if err != nil {
		return err
	}

	d.source = original
	body := draftBody{Files: make([]draftFile, 1)}
	if d.Carried == carriedMessage {
		body.Files[0], err = attachedMessage(original)
	} else {
		body, err = m.quoteBody(v, original, mark)
	}

	if d.quote = body.quote; d.Carried != "" {
		d.Files = body.Files
		d.numberFiles()
	}
	return err
}

// editQuotation moves the quotation into the editor, which keeps only simple formatting. Pictures
// that the editor does not take become attachments.
func (d *draft) editQuotation() error {
	if d.quote.HTML == "" {
		return nil
	}
	html, others := embedPictures(d.quote.from.Body, d.quote.HTML, slices.Clone(d.quote.pictures))
	if err := d.setHTML(d.Editable() + html); err != nil {
		return err
	}
	for _, n := range others {
		d.Files = append(d.Files, storedFile(d.quote.from, n))
	}
	d.quote = quoted{}
	return nil
}

// QuotationFrame returns the URL of the frame that shows the quotation, or "" if there is none.
func (c *composeForm) QuotationFrame() string {
	source, mark := parseSource(c.Source)
	switch {
	case c.quote.HTML == "":
		return ""
	case c.Draft() == "":
		return partsPath(source) + "/quotation?for=" + url.QueryEscape(string(mark))
	}
	return partsPath(c.stored) + "/quotation"
}

// serveQuotation sends the document for the frame of a draft's quotation. With the parameter "for",
// the message is the one that a draft is going to quote.
func (m *composer) serveQuotation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	c, err := openForEditing(r.Context(), m.user(v), requestedMessage(r))
	if err != nil {
		return err
	}
	defer c.Close()
	var body draftBody
	if mark := r.URL.Query().Get("for"); mark != "" {
		body, err = m.quoteBody(v, c, service.Mark(mark))
	} else {
		body, err = readDraftBody(c)
	}
	if err != nil {
		return err
	}
	page, err := body.quote.Preview(c.Root, c.Body)
	if err == nil {
		page.Serve(w, v.Theme, r.URL.Query().Get("fit") == "1")
	}
	return err
}
