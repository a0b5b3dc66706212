package sqlmail

import (
	"cmp"
	"mime"
	"path"
	"strings"

	"golang.org/x/net/html"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/compose"
	"trivet/storage/message"
)

var validContentID = lazyregexp.New(`^<?[!-;=?-~]{0,200}>?$`)

func checkAttachments(list []Attachment) error {
	if len(list) > maxAttachments {
		return invalid("a message can have %d attachments", maxAttachments)
	}
	for _, a := range list {
		switch {
		case a.Filename == "" || len(a.Content) > 0 && a.Text != "":
			return invalid("an attachment needs a filename, and either content or text")
		case !validContentID.MatchString(a.ContentID):
			return invalid("content_id can have 200 ASCII characters, and no spaces")
		}
	}
	return nil
}

// body returns the body of a valid message. Without HTML to show it, an inline file is attached.
func (m *Message) body() compose.Part {
	var inline, attached []compose.Part
	for _, a := range m.Attachments {
		mediaType := cmp.Or(a.ContentType, mime.TypeByExtension(path.Ext(a.Filename)))
		content := compose.Data(append(a.Content, a.Text...))
		if id := strings.Trim(a.ContentID, "<>"); id != "" && m.HTML != "" {
			inline = append(inline, compose.Inline(id, mediaType, content))
		} else {
			attached = append(attached, compose.Attachment(a.Filename, mediaType, content))
		}
	}
	body := compose.Text(m.Text)
	if m.HTML != "" {
		if m.Text == "" {
			body = compose.Text(textWithLinks(m.HTML))
		}
		body = compose.Alternative(body, compose.Related(compose.HTML(m.HTML), inline...))
	}
	return compose.Mixed(append([]compose.Part{body}, attached...)...)
}

// textWithLinks returns the text of HTML, with its address after each link that does not show it.
func textWithLinks(document string) string {
	var expanded, label strings.Builder
	target := ""
	endLink := func() {
		if target != "" && strings.TrimSpace(label.String()) != strings.TrimPrefix(target, "mailto:") {
			expanded.WriteString(html.EscapeString(" <" + target + ">"))
		}
		label.Reset()
	}
	for z := html.NewTokenizer(strings.NewReader(document)); z.Next() != html.ErrorToken; {
		expanded.Write(z.Raw())
		if t := z.Token(); t.Type == html.TextToken {
			label.WriteString(t.Data)
		} else if t.Data == "a" {
			endLink()
			target = linkTarget(t)
		}
	}
	endLink()
	return message.TextFromHTML(strings.NewReader(expanded.String()), 2*expanded.Len())
}

// linkTarget returns the absolute address of a link, or "".
func linkTarget(t html.Token) string {
	for _, a := range t.Attr {
		if a.Key == "href" && strings.Contains(a.Val, ":") {
			return strings.TrimSpace(a.Val)
		}
	}
	return ""
}
