package email

// body holds the flat lists of parts that clients display (RFC 8621 section 4.1.4).
type body struct{ text, html, attachments []*part }

func (r *renderer) body() *body {
	if r.flattened != nil {
		return r.flattened
	}
	root := r.tree()
	b := &body{text: displayed(root, "plain"), html: displayed(root, "html")}
	lists := map[*part]int{}
	for _, list := range [][]*part{b.text, b.html} {
		for _, p := range list {
			lists[p]++
		}
	}
	for _, p := range r.leaves {
		if lists[p] == 0 || p.isMedia() && lists[p] == 1 {
			b.attachments = append(b.attachments, p)
		}
	}
	r.flattened = b
	return b
}

func (p *part) isMedia() bool { return p.Type == "image" || p.Type == "audio" || p.Type == "video" }

// displayed returns the parts of p that a client shows if it prefers a subtype of text.
func displayed(p *part, preferred string) (shown []*part) {
	if !p.Multipart() {
		isText := p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html")
		if p.Disposition != "attachment" && (isText || p.isMedia()) {
			return []*part{p}
		}
		return nil
	}
	if p.Subtype == "alternative" {
		return bestAlternative(p.subParts, preferred)
	}
	for i, child := range p.subParts {
		isFile := p.Subtype == "related" || child.Type == "text" && child.Filename() != ""
		if i == 0 || child.Multipart() || !isFile {
			shown = append(shown, displayed(child, preferred)...)
		}
	}
	return shown
}

// bestAlternative chooses the last version that begins with the preferred kind of text (RFC 2046
// section 5.1.4), or else the first that has any text.
func bestAlternative(versions []*part, preferred string) (best []*part) {
	for _, version := range versions {
		shown := displayed(version, preferred)
		for _, p := range shown {
			if p.Type == "text" {
				if best == nil || p.Subtype == preferred {
					best = shown
				}
				break
			}
		}
	}
	return best
}

func (r *renderer) bodyValues() any {
	values := map[string]any{}
	add := func(wanted bool, parts []*part) {
		for _, p := range parts {
			if wanted && p.Type == "text" && values[p.id] == nil {
				values[p.id] = r.bodyValue(p)
			}
		}
	}
	add(r.args.FetchTextBodyValues, r.body().text)
	add(r.args.FetchHTMLBodyValues, r.body().html)
	add(r.args.FetchAllBodyValues, r.leaves)
	return values
}
