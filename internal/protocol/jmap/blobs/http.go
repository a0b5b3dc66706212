package blobs

import (
	"cmp"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage/engine"
)

const octetStream = "application/octet-stream"

var (
	errNoAccount   = jmap.HTTPError(http.StatusNotFound, "the session has no such account")
	errUploadLarge = jmap.LimitError(http.StatusRequestEntityTooLarge, "maxSizeUpload", jmap.MaxSizeUpload)
)

func (s *Service) serveUpload(w http.ResponseWriter, r *http.Request, u *jmap.User) error {
	account := u.Lookup(r.PathValue("accountId"))
	switch {
	case account == 0:
		return errNoAccount
	case r.ContentLength > jmap.MaxSizeUpload:
		return errUploadLarge
	}
	release := s.uploading.Take(u.Account.ID, jmap.MaxConcurrentUpload)
	if release == nil {
		return jmap.LimitError(http.StatusTooManyRequests, "maxConcurrentUpload", jmap.MaxConcurrentUpload)
	}
	defer release()
	ctx, done, err := u.Admit(r.Context(), engine.SpoolMemory)
	if err != nil {
		return err
	}
	defer done()
	stored, err := s.put(ctx, u, account, requestBody{http.MaxBytesReader(w, r.Body, jmap.MaxSizeUpload)})
	if err != nil {
		return err
	}
	stored["type"] = cmp.Or(r.Header.Get("Content-Type"), octetStream)
	return jmap.WriteJSON(w, http.StatusCreated, stored)
}

// requestBody reports a failed read as the client's fault.
type requestBody struct{ io.Reader }

func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		err = errUploadLarge
	} else if err != nil && err != io.EOF {
		err = jmap.HTTPError(http.StatusBadRequest, "the upload is incomplete; try again")
	}
	return n, err
}

// serveDownload sends a blob as an attachment. With the server's sandbox policy, that keeps a
// browser from running it, whatever type the URL asks for.
func (s *Service) serveDownload(w http.ResponseWriter, r *http.Request, u *jmap.User) error {
	account := u.Lookup(r.PathValue("accountId"))
	if account == 0 {
		return errNoAccount
	}
	ctx, done, err := u.Admit(r.Context(), 0)
	if err != nil {
		return err
	}
	defer done()
	w = memory.Response(ctx, w)
	b, err := s.view(ctx, u, account).open(r.PathValue("blobId"))
	if errors.Is(err, email.ErrNoBlob) {
		return jmap.HTTPError(http.StatusNotFound, "there is no such blob in this account")
	} else if err != nil {
		return err
	}
	defer b.Close()
	size, err := b.size()
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", downloadType(r.URL.Query().Get("type")))
	h.Set("Content-Disposition",
		mime.FormatMediaType("attachment", map[string]string{"filename": r.PathValue("name")}))
	h.Set("Cache-Control", "private, immutable, max-age=31536000")
	h.Add("Vary", "Authorization")
	if content, ok := b.reader().(io.ReadSeeker); ok && !strings.Contains(r.Header.Get("Range"), ",") {
		http.ServeContent(w, r, "", time.Time{}, content)
		return nil
	}
	h.Set("Content-Length", strconv.FormatInt(size, 10))
	_, _ = io.Copy(w, b.reader()) // the client notices a short body
	return nil
}

// downloadType returns the requested type if it is one. Clients that do not escape the URL's
// variables turn the "+" of a type into a space.
func downloadType(requested string) string {
	for _, written := range []string{requested, strings.Replace(requested, " ", "+", 1)} {
		if name, params, err := mime.ParseMediaType(written); err == nil && strings.Contains(name, "/") {
			return mime.FormatMediaType(name, params)
		}
	}
	return octetStream
}
