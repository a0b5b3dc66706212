package richtext

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"html"
	"net/http"
	"slices"
	"strings"
)

// Picture is an inline image. It is a data: URL in the editor, and a MIME part when sent.
type Picture struct {
	Type string // such as image/png
	Data []byte
}

var pictureTypes = []string{"image/png", "image/jpeg", "image/gif", "image/webp"}

// NewPicture detects an image's type from its content, and reports whether it is supported. SVG is
// not, because it is a document.
func NewPicture(data []byte) (Picture, bool) {
	kind := http.DetectContentType(data)
	return Picture{kind, data}, slices.Contains(pictureTypes, kind)
}

func parsePicture(address string) (Picture, bool) {
	head, encoded, _ := strings.Cut(address, ";base64,")
	data, err := base64.StdEncoding.DecodeString(encoded)
	p, ok := NewPicture(data)
	return p, ok && err == nil && strings.HasPrefix(head, "data:image/")
}

// URL returns the picture as a data: URL.
func (p Picture) URL() string {
	return "data:" + p.Type + ";base64," + base64.StdEncoding.EncodeToString(p.Data)
}

const pictureStart = `<img src="`

// HTML returns an img element for the picture.
func (p Picture) HTML(alt string) string {
	return pictureStart + p.URL() + `" alt="` + html.EscapeString(alt) + `">`
}

// ContentID returns the picture's Content-ID, without angle brackets.
func (p Picture) ContentID() string {
	sum := sha256.Sum256(p.Data)
	return hex.EncodeToString(sum[:12]) + "@picture.invalid"
}

// inlineStyles adds style attributes, the only CSS that all mail programs honour.
var inlineStyles = strings.NewReplacer(
	"<blockquote>", `<blockquote type="cite" `+
		`style="margin:0 0 0 .8ex;border-left:2px solid #ccc;padding-left:1ex">`,
	"<table>", `<table border="1" cellpadding="6" style="border-collapse:collapse">`,
	"<img ", `<img style="max-width:100%" `,
)

// Document converts the output of [Tidy] to the HTML part of a message, and returns the pictures
// that it references by Content-ID.
func Document(text string) (document string, pictures []Picture) {
	pieces, seen := strings.Split(text, pictureStart), map[string]bool{}
	for i, piece := range pieces[1:] {
		address, rest, _ := strings.Cut(piece, `"`)
		p, _ := parsePicture(address) // Tidy leaves only valid pictures
		id := p.ContentID()
		pieces[i+1] = "cid:" + id + `"` + rest
		if !seen[id] {
			pictures, seen[id] = append(pictures, p), true
		}
	}
	return `<!doctype html><html><head><meta charset="utf-8"></head><body dir="auto">` +
		inlineStyles.Replace(strings.Join(pieces, pictureStart)) + "</body></html>", pictures
}
