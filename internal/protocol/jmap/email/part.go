package email

import (
	"cmp"
	"strconv"
	"strings"

	"trivet/storage/message"
)

// part is an EmailBodyPart (RFC 8621 section 4.1.4).
type part struct {
	*message.Part
	id, blobID string // empty for a multipart; id is IMAP's part number
	subParts   []*part

	header []byte         // nil until it is read
	object map[string]any // nil until it is rendered
}

func (p *part) mediaType() string { return p.Type + "/" + p.Subtype }

func (r *renderer) tree() *part {
	if r.root == nil {
		r.root, r.charset = r.newPart(r.structure(), ""), r.structure().BodyCharset()
	}
	return r.root
}

func (r *renderer) newPart(scanned *message.Part, number string) *part {
	p := &part{Part: scanned}
	if !p.Multipart() {
		r.leaves = append(r.leaves, p)
		p.id = cmp.Or(strings.TrimPrefix(number, "."), "1")
		p.blobID = r.message.BlobID + "-" + strconv.Itoa(len(r.leaves))
		return p
	}
	for i, child := range p.Children {
		p.subParts = append(p.subParts, r.newPart(child, number+"."+strconv.Itoa(i+1)))
	}
	return p
}

var partProperties = map[string]func(*renderer, *part) any{
	"partId":      func(_ *renderer, p *part) any { return orNull(p.id) },
	"blobId":      func(_ *renderer, p *part) any { return orNull(p.blobID) },
	"name":        func(_ *renderer, p *part) any { return orNull(p.Filename()) },
	"type":        func(_ *renderer, p *part) any { return p.mediaType() },
	"disposition": func(_ *renderer, p *part) any { return orNull(p.Disposition) },
	"language":    func(_ *renderer, p *part) any { return listOrNull(p.Language) },
	"cid":         func(_ *renderer, p *part) any { return orNull(cmp.Or(append(bracketed(p.ID), p.ID)...)) },
	"location":    func(_ *renderer, p *part) any { return orNull(strings.ReplaceAll(p.Location, " ", "")) },
	"subParts":    func(*renderer, *part) any { return nil }, // a multipart always has them
	"headers":     (*renderer).fields,
	"size":        (*renderer).size,
	"charset": func(_ *renderer, p *part) any {
		if p.Type == "text" {
			return cmp.Or(p.Params.Get("charset"), "us-ascii")
		}
		return orNull(p.Params.Get("charset"))
	},
}

func (r *renderer) size(p *part) any {
	if p.Multipart() {
		return int64(0)
	}
	size, err := DecodedSize(r, p.Part)
	r.fail(err)
	return size
}

func (r *renderer) object(p *part) any {
	if r.charge(valueCost*len(r.part)) && p.object == nil {
		p.object = make(map[string]any, len(r.part))
		for name, value := range r.part {
			p.object[name] = value(r, p)
		}
		if p.Multipart() {
			p.object["subParts"] = r.objects(p.subParts)
		}
	}
	return p.object
}

func (r *renderer) objects(parts []*part) any {
	list := make([]any, len(parts))
	for i, p := range parts {
		list[i] = r.object(p)
	}
	return list
}
