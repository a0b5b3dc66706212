package web

import (
	"net/http"
	"net/url"
	"strings"

	"trivet/storage"
	"trivet/web/internal/htmlform"
)

// finishForms stamps the forms of a page that edit stored values, and shows a refusal beside its field,
// with all that was typed.
func finishForms(document []byte, r *http.Request, v *Visit, refusal error) []byte {
	if refusal == nil && !htmlform.MayEdit(document) {
		return document
	}

	page := htmlform.Parse(document)
	var sender *htmlform.Form
	if r.Method == http.MethodPost {
		sender = page.Sender(r.URL.Path, r.PostForm)
	}

	seen, stamped := htmlform.ReadStamp(r.PostForm)
	for _, form := range page.Forms {
		switch {
		case form == sender && stamped && (refusal != nil || form.Draft()):
			form.Attach(seen) // nothing was stored
			form.Refill(r.PostForm)
			form.MarkTyped(r.PostForm)
		case form.Edits():
			form.Attach(form.Stamp(withoutOutcome(*r.URL)))
		}
	}

	if refusal != nil && sender != nil {
		sender.Refill(r.PostForm)
		sender.MarkTyped(r.PostForm)
		markCause(sender, r.PostForm, v, refusal)
	}
	return page.Bytes()
}

// withoutOutcome returns the URL of a page without the parameters that report an earlier success.
func withoutOutcome(page url.URL) string {
	query := page.Query()
	query.Del("done")
	query.Del("about")
	page.RawQuery = query.Encode()
	return page.RequestURI()
}

// markCause shows a refusal beside the field that has caused it, if that is known.
func markCause(form *htmlform.Form, posted url.Values, v *Visit, refusal error) {
	phrase, _ := phraseOf(refusal)
	field := form.Field(strings.Fields(causingFields[phrase.Key])...)
	if field == nil && causedByInput(refusal) {
		field = form.Quoted(refusal.Error(), posted)
	}
	if field == nil && causedByInput(refusal) {
		field = form.Only()
	}
	if field == nil && phrase.Key == "" && storage.KindOf(refusal) == storage.KindExists {
		field = form.Field("name")
	}

	if field == nil {
		return
	}

	message, _ := v.Wrong(refusal)
	field.Mark(message)
}

func causedByInput(err error) bool {
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindExists, storage.KindNotFound, storage.KindTooLarge, storage.KindDenied:
		return true
	}
	return false
}

// refusalOf returns the error for a key of the catalogue, or nil if key is empty.
func refusalOf(key string) error {
	if key == "" {
		return nil
	}
	return NewPhrase(key)
}
