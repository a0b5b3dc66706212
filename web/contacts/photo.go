package contacts

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"

	"trivet/format/contacts"
	"trivet/web"
	"trivet/web/collections"
)

// maxPhoto is the size limit in bytes of an uploaded photo. The page's script scales photos down
// first.
const maxPhoto = 1 << 20

// photoTypes lists the allowed image types, none of which can contain scripts.
var photoTypes = []string{"image/jpeg", "image/png", "image/gif", "image/webp"}

// photoOf returns a card's photo if its bytes, regardless of the declared type, are an allowed
// image.
func photoOf(card *contacts.Card) (mediaType string, data []byte) {
	_, data = card.Photo()
	if mediaType = http.DetectContentType(data); !slices.Contains(photoTypes, mediaType) {
		return "", nil
	}
	return mediaType, data
}

func (p *page) photo() error {
	_, card, err := p.read(p.Form.Get("name"))
	if err != nil {
		return err
	}
	mediaType, data := photoOf(card)
	if data == nil {
		return web.ErrNotFound
	}
	p.Writer.Header().Set("Content-Type", mediaType)
	p.Writer.Header().Set("Cache-Control", "private, max-age=86400") // the URL includes the ETag
	p.Writer.Header().Set("Vary", "Cookie")
	_, _ = p.Writer.Write(data) // fails only when the client has gone away
	return nil
}

func (p *page) takePhoto(card *contacts.Card) error {
	if p.Text("no-photo") != "" {
		card.Remove("PHOTO")
	}
	file, _, err := p.FormFile("photo")
	if errors.Is(err, http.ErrMissingFile) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxPhoto+1))
	mediaType := http.DetectContentType(data)
	if err != nil || len(data) > maxPhoto || !slices.Contains(photoTypes, mediaType) {
		return cmp.Or(err, collections.Invalid("contacts.bad-photo"))
	}
	card.SetPhoto(mediaType, data)
	return nil
}
