package readable

import (
	"strconv"

	"trivet/storage/message"
)

// Part is a MIME part with its number (RFC 9051 section 6.4.5).
type Part struct {
	*message.Part
	Number string
}

// Plan sorts the parts of a message by how they are shown.
type Plan struct {
	Texts, Files []Part
	Inline       []Part // images that HTML may refer to by Content-ID
}

// NewPlan plans a message. If that is a part of another message, at is its number.
func NewPlan(root *message.Part, at string) Plan {
	var b Plan
	if root.Multipart() {
		b.walk(root, at)
	} else {
		b.leaf(Part{root, ChildNumber(at, 0)})
	}
	return b
}

func (b *Plan) walk(p *message.Part, at string) {
	if len(p.Children) == 1 && p.Children[0].End() == p.Children[0].HeaderOffset {
		// Earlier releases stored an empty part for a body without the boundary that it names.
		text := *p.Children[0]
		text.BodyOffset, text.BodySize = p.BodyOffset, p.BodySize
		b.leaf(Part{&text, ChildNumber(at, 0)})
		return
	}
	if p.Subtype == "alternative" {
		b.alternative(p, at)
		return
	}
	for i, child := range p.Children {
		b.part(child, ChildNumber(at, i))
	}
}

func (b *Plan) part(p *message.Part, at string) {
	if p.Multipart() {
		b.walk(p, at)
		return
	}
	b.leaf(Part{p, at})
}

// ChildNumber returns the number of a part's child with an index from 0.
func ChildNumber(at string, i int) string {
	if at != "" {
		at += "."
	}
	return at + strconv.Itoa(i+1)
}

// alternative takes the text of the last alternative that has one (RFC 2046 section 5.1.4). It takes
// the files of all, because an invitation is an alternative, and a photo may be in any of them.
func (b *Plan) alternative(p *message.Part, at string) {
	var texts []Part
	for i, child := range p.Children {
		if i > 0 && child.Type == "text" && !IsText(child) && child.Subtype != "calendar" {
			continue // the same text in a format that cannot be shown
		}
		var form Plan
		form.part(child, ChildNumber(at, i))
		if len(form.Texts) > 0 {
			texts = form.Texts
		}
		b.Files, b.Inline = append(b.Files, form.Files...), append(b.Inline, form.Inline...)
	}
	b.Texts = append(b.Texts, texts...)
}

func (b *Plan) leaf(n Part) {
	p := n.Part
	switch {
	case IsText(p):
		b.Texts = append(b.Texts, n)
	case p.ID != "" && p.IsPicture() && p.Disposition != "attachment":
		b.Inline = append(b.Inline, n)
	default:
		b.Files = append(b.Files, n)
	}
}

// IsText reports whether a part is shown as the text of the message.
func IsText(p *message.Part) bool {
	return p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") &&
		p.Disposition != "attachment"
}
