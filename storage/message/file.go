package message

import "slices"

// SVG is no picture: it is a document.
var pictures = []string{"png", "jpeg", "jpg", "gif", "webp"}

// IsPicture reports whether p is a picture that browsers may show.
func (p *Part) IsPicture() bool {
	return p.Type == "image" && slices.Contains(pictures, p.Subtype)
}

// HasFile reports whether a message has a part to be kept: pictures within the text are none.
func (p *Part) HasFile() bool {
	related := !p.Walk(func(p *Part) bool { return p.Subtype != "related" })
	return !p.Walk(func(p *Part) bool { return !p.isFile() && (related || !p.IsPicture()) })
}

func (p *Part) isFile() bool {
	return p.Enclosed() || p.Attachment() && (p.Disposition == "attachment" || p.ID == "")
}
