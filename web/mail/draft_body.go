package mail

import (
	"io"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/internal/mail/compose"
	"trivet/storage"
	"trivet/web/mail/richtext"
)

// draftBody is the body of a message in the form in which it is edited or quoted.
type draftBody struct {
	Text  string
	HTML  string // the same text as richtext.Tidy writes it; empty if it has no formatting
	Files []draftFile
}

// readDraftBody reads the text and the attachments of a message. With embedImages, the images that
// its HTML shows become part of the HTML instead of attachments.
func readDraftBody(c *service.Content, embedImages bool) (b draftBody, _ error) {
	plan := planBody(c.Root)
	var text, html strings.Builder
	for _, t := range plan.texts {
		part, err := readText(c.Body, t.part, MaxText)
		if err != nil {
			return b, err
		}
		if t.part.Subtype == "html" {
			if embedImages {
				part, plan.inline = embedPictures(c.Body, part, plan.inline)
			}
			part = richtext.Tidy(part)
			html.WriteString(part)
			text.WriteString(richtext.Plain(part))
		} else {
			part = unflow(t.part, part)
			text.WriteString(part)
			html.WriteString(richtext.Editable(part))
		}
	}
	b.Text = strings.ReplaceAll(text.String(), "\r\n", "\n")
	if richtext.Formatted(html.String()) {
		b.HTML = html.String()
	}
	for _, n := range slices.Concat(plan.files, plan.inline) {
		b.Files = append(b.Files, storedFile(c, n))
	}
	return b, nil
}

// storedFile returns a part of a message as an attachment that is copied without being decoded.
func storedFile(c *service.Content, n numberedPart) draftFile {
	p, name := n.part, partFileName(n.part, n.at)
	f := draftFile{Name: fileName(name), Size: decodedSize(p), At: n.at}
	if p == c.Root { // its header is that of the message, which must not be copied
		f.part = compose.Attachment(name, p.Type+"/"+p.Subtype, func() (io.ReadCloser, error) {
			return io.NopCloser(decodedPart(c.Body, p)), nil
		})
	} else {
		f.part = compose.Stored(io.NewSectionReader(c.Body, p.HeaderOffset, p.End()-p.HeaderOffset))
	}
	return f
}

// embedPictures replaces the cid: URLs in html with data URLs, and returns the other images.
func embedPictures(
	body *storage.Body, html string, inline []numberedPart,
) (string, []numberedPart) {
	rest := slices.DeleteFunc(inline, func(n numberedPart) bool {
		source := `src="cid:` + strings.Trim(n.part.ID, "<> ") + `"`
		uses := int64(strings.Count(html, source))
		if uses == 0 || int64(len(html))+uses*decodedSize(n.part)*4/3 > richtext.MaxHTML {
			return false
		}
		data, err := io.ReadAll(decodedPart(body, n.part))
		p, ok := richtext.NewPicture(data)
		if ok = ok && err == nil; ok {
			html = strings.ReplaceAll(html, source, `src="`+p.URL()+`"`)
		}
		return ok
	})
	return html, rest
}
