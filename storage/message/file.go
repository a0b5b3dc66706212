package message

import "slices"

// pictures lists the image subtypes that are safe to display. SVG is excluded because it is a
// document.
var pictures = []string{"png", "jpeg", "jpg", "gif", "webp"}

// IsPicture reports whether p is a picture that browsers may show.
func (p *Part) IsPicture() bool {
	return p.Type == "image" && slices.Contains(pictures, p.Subtype)
}

// HasFile reports whether a message has an attachment. Inline pictures do not count.
func (p *Part) HasFile() bool {
	related := !p.Walk(func(p *Part) bool { return p.Subtype != "related" })
	return !p.Walk(func(p *Part) bool { return !p.isFile() && (related || !p.IsPicture()) })
}

func (p *Part) isFile() bool {
	return p.Enclosed() || p.Attachment() && (p.Disposition == "attachment" || p.ID == "")
}
