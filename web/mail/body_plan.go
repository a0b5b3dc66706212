package mail

import (
	"cmp"
	"strconv"

	"trivet/storage/message"
)

// numberedPart is a MIME part with its number (RFC 9051 section 6.4.5).
type numberedPart struct {
	part *message.Part
	at   string
}

// bodyPlan sorts the parts of a message by how they are shown.
type bodyPlan struct {
	texts, files []numberedPart
	inline       []numberedPart // images that HTML may refer to by Content-ID
}

func planBody(root *message.Part) bodyPlan { return planEnclosed(root, "") }

// planEnclosed plans a message that is the part of another one with a number.
func planEnclosed(root *message.Part, at string) bodyPlan {
	var b bodyPlan
	if root.Multipart() {
		b.walk(root, at)
	} else {
		b.leaf(numberedPart{root, childNumber(at, 0)})
	}
	return b
}

func (b *bodyPlan) walk(p *message.Part, at string) {
	if len(p.Children) == 1 && p.Children[0].End() == p.Children[0].HeaderOffset {
		// Earlier releases stored an empty part for a body without the boundary that it names.
		text := *p.Children[0]
		text.BodyOffset, text.BodySize = p.BodyOffset, p.BodySize
		b.leaf(numberedPart{&text, childNumber(at, 0)})
		return
	}
	if p.Subtype == "alternative" {
		b.alternative(p, at)
		return
	}
	for i, child := range p.Children {
		b.part(child, childNumber(at, i))
	}
}

func (b *bodyPlan) part(p *message.Part, at string) {
	if p.Multipart() {
		b.walk(p, at)
		return
	}
	b.leaf(numberedPart{p, at})
}

// childNumber returns the number of a part's child with an index from 0.
func childNumber(at string, i int) string {
	if at != "" {
		at += "."
	}
	return at + strconv.Itoa(i+1)
}

// alternative takes the text of the last alternative that has one (RFC 2046 section 5.1.4). It takes
// the files of all, because an invitation is an alternative, and a photo may be in any of them.
func (b *bodyPlan) alternative(p *message.Part, at string) {
	var texts []numberedPart
	for i, child := range p.Children {
		if i > 0 && child.Type == "text" && !isText(child) && child.Subtype != "calendar" {
			continue // the same text in a format that cannot be shown
		}
		var form bodyPlan
		form.part(child, childNumber(at, i))
		if len(form.texts) > 0 {
			texts = form.texts
		}
		b.files, b.inline = append(b.files, form.files...), append(b.inline, form.inline...)
	}
	b.texts = append(b.texts, texts...)
}

func (b *bodyPlan) leaf(n numberedPart) {
	p := n.part
	switch {
	case isText(p):
		b.texts = append(b.texts, n)
	case p.ID != "" && p.IsPicture() && p.Disposition != "attachment":
		b.inline = append(b.inline, n)
	default:
		b.files = append(b.files, n)
	}
}

// isText reports whether a part is shown as the text of the message.
func isText(p *message.Part) bool {
	return p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") &&
		p.Disposition != "attachment"
}

// decodedSize estimates the size of a part without its transfer encoding.
func decodedSize(p *message.Part) int64 {
	if p.Encoding == "base64" {
		return p.BodySize * 3 / 4 * 76 / 78
	}
	return p.BodySize
}

// partFileName returns the name under which a part is downloaded.
func partFileName(p *message.Part, at string) string {
	if name := cleanName(p.Filename()); name != "" {
		return name
	}
	switch {
	case p.Enclosed():
		return cmp.Or(cleanName(message.DecodeHeader(p.Envelope.Subject)), "message-"+at) + ".eml"
	case p.Type == "text" && p.Subtype == "calendar":
		return "invitation.ics"
	case p.Subtype == "plain":
		return "part-" + at + ".txt"
	}
	if p.Type == "message" { // such as delivery-status, which is readable text
		return cleanName(p.Subtype) + ".txt"
	}
	return "part-" + at + "." + p.Subtype
}
