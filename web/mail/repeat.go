package mail

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// messageFields are the fields of the compose form that decide which message is sent. The button and
// "reminded" are not among them: a form that was sent, and is then sent for later, is a repeat too.
var messageFields = []string{"once", "draft", "letter", "quoted", "carried", "from", "to", "cc", "bcc", "subject",
	"inreplyto", "references", "receipt", "text", "html"}

// sendingID returns the id that two posts share if they come from one form, without an edit between
// them. Moving the cursor is no edit. It is empty for a post without the hidden field "once".
func sendingID(r *http.Request) (service.SendingID, error) {
	form := formID(r.PostForm)
	if form == "" {
		return "", nil
	}

	digest := sha256.New()
	for _, name := range messageFields {
		value := strings.ReplaceAll(r.PostFormValue(name), cursorMark, "")
		fmt.Fprintf(digest, "%d:%s", len(value), value)
	}
	for _, upload := range r.MultipartForm.File["file"] {
		if err := writeUpload(digest, upload); err != nil {
			return "", err
		}
	}
	return form.With([sha256.Size]byte(digest.Sum(nil))), nil
}

// formID returns the id that all posts of one form share, or "".
func formID(form url.Values) service.SendingID {
	once := form.Get("once")
	if once == "" {
		return ""
	}
	return service.FormID(cmp.Or(form.Get("letter"), once), once)
}

// confirmSent tells a page that has missed the answer to a form whether its message was accepted: with 204
// if it was, and else with 404.
func (m *composer) confirmSent(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	entry, err := m.user(v).Submitted(r.Context(), formID(r.URL.Query()))
	if err != nil {
		return err
	}

	status := http.StatusNoContent
	if entry == nil {
		status = http.StatusNotFound
	}
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	return nil
}

// changedElsewhere reports whether another window has saved or sent the draft since the form was shown. A
// version that this very form has sent is no change, nor is that after Undo, until it is edited.
func (m *composer) changedElsewhere(r *http.Request, v *web.Visit, d *postedDraft) bool {
	form := formID(r.PostForm)
	if d.newer == nil || !form.Matches(d.newer.ID) {
		return d.newer != nil
	}
	if oneLine(d.Text) == oneLine(d.newer.Text) {
		return false
	}

	entry, err := m.user(v).Submitted(r.Context(), form)
	return err != nil || entry == nil
}

func writeUpload(w io.Writer, upload *multipart.FileHeader) error {
	file, err := upload.Open()
	if err != nil {
		return err
	}
	defer file.Close()

	fmt.Fprintf(w, "%q%d:", upload.Filename, upload.Size)
	_, err = io.Copy(w, file)
	return err
}

// repeatResult reports that a form was posted before. Its message can be recalled while it waits.
func (m *composer) repeatResult(earlier *storage.Outgoing) actionResult {
	result := actionResult{Action: "already-sent"}
	if !earlier.Claimed {
		result.OutboxID = earlier.ID
	}
	if earlier.Due.After(m.now().Add(UndoTime)) {
		result.Action, result.Until = "already-scheduled", earlier.Due
	}
	return result
}
