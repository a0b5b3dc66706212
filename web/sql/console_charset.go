package sql

import (
	"errors"
	"net/http"

	"trivet/format/textfile"
	"trivet/internal/base/crypt"
	"trivet/web"
)

// askCharset turns the error of a file that is not UTF-8 into a review, which offers the charsets. The offer stays
// beside the review of the file's columns. A program that has sent the file gets the error.
func (p *filesPage) askCharset(r *http.Request, outcome error) error {
	if !p.Form.Has("review") {
		return outcome
	}

	cause, chosen := outcome, p.Form.Get("charset")
	if chosen != "" && errors.Is(outcome, errReview) {
		file, err := crypt.Open(p.File.Path)
		if err != nil {
			return err
		}
		defer file.Close()
		cause = textfile.Check(file, "")
	}

	if p.Charsets = web.ChooseCharset(r, cause, chosen); p.Charsets == nil {
		return outcome
	}
	p.Charsets.Form = "import"
	return errReview
}
