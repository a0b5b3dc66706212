package mail

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/memory"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
)

// maxPartLevels limits the depth of a part number.
const maxPartLevels = 100

// downloadPolicy keeps a file from running or loading anything if a browser displays it anyway.
const downloadPolicy = "default-src 'none'; style-src 'unsafe-inline'; sandbox"

// serveFile sets the header of a download. mediaType must be one that browsers do not execute.
func serveFile(h http.Header, name, mediaType string) {
	h.Set("Content-Type", mediaType)
	h.Set("Content-Disposition", disposition("attachment", name))
	h.Set("Content-Security-Policy", downloadPolicy)
	h.Set("Cache-Control", "private, no-store")
}

// disposition returns a Content-Disposition with a file name (RFC 6266).
func disposition(kind, name string) string {
	return cmp.Or(mime.FormatMediaType(kind, map[string]string{"filename": name}), kind)
}

// findPart returns the part with a number such as "1.2".
func findPart(root *message.Part, number string) (numberedPart, error) {
	var path []int
	for field := range strings.SplitSeq(number, ".") {
		n, err := strconv.Atoi(field)
		if path = append(path, n); err != nil || n < 1 || len(path) > maxPartLevels {
			return numberedPart{}, web.ErrNotFound
		}
	}
	p, ok := root.Find(path)
	if !ok {
		return numberedPart{}, web.ErrNotFound
	}
	return numberedPart{p, number}, nil
}

// openRequestedPart opens the message in a request's path, and finds the part that the path names.
func (m *reader) openRequestedPart(
	r *http.Request, v *web.Visit,
) (*service.Content, numberedPart, error) {
	c, err := m.openRequested(r, v)
	if err != nil {
		return nil, numberedPart{}, err
	}
	n, err := findPart(c.Root, r.PathValue("at"))
	if err != nil {
		c.Close()
		return nil, n, err
	}
	return c, n, nil
}

// decodedPart returns the content of a part without its transfer encoding. An attached message is
// returned unchanged.
func decodedPart(body *storage.Body, p *message.Part) io.Reader {
	var content io.Reader = io.NewSectionReader(body, p.BodyOffset, p.BodySize)
	if !p.Enclosed() {
		if decoded, err := message.DecodeBody(p, content); err == nil {
			return decoded
		}
	}
	return content
}

// servePart sends a part as a download, or an image for display.
func (m *reader) servePart(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	c, n, err := m.openRequestedPart(r, v)
	if err != nil {
		return err
	}
	defer c.Close()
	if r.URL.Query().Has("file") {
		if err := memory.Reserve(r.Context(), unpackCost(n.part)); err != nil {
			return err
		}
		return serveUnpacked(w, c.Body, n.part, r.URL.Query().Get("file"))
	}
	name, mediaType := partFileName(n.part, n.at), "application/octet-stream"
	if n.part.IsPicture() {
		mediaType = "image/" + strings.ReplaceAll(n.part.Subtype, "jpg", "jpeg")
	}
	serveFile(w.Header(), name, mediaType)
	if r.URL.Query().Get("view") == "1" && n.part.IsPicture() {
		w.Header().Set("Content-Disposition", disposition("inline", name))
	}
	if _, err := io.Copy(w, decodedPart(c.Body, n.part)); err != nil {
		panic(http.ErrAbortHandler) // so that the download does not look complete
	}
	return nil
}

// serveUnpacked sends the file with an index among those within a part.
func serveUnpacked(w http.ResponseWriter, body *storage.Body, p *message.Part, index string) error {
	u, err := unpack(body, p)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(index)
	if err != nil || n < 0 || n >= len(u.files) {
		return web.ErrNotFound
	}
	a := u.attachments("")[n]
	serveFile(w.Header(), string(a.Name), "application/octet-stream")
	_, _ = io.Copy(w, a.open()) // fails only when the client has gone away
	return nil
}

// serveRaw sends a message as it is stored.
func (m *reader) serveRaw(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	c, err := m.openRequested(r, v)
	if err != nil {
		return err
	}
	defer c.Close()
	serveFile(w.Header(), messageFileName(c)+".eml", "application/octet-stream")
	w.Header().Set("Content-Length", fmt.Sprint(c.Body.Size()))
	return c.Body.WriteRange(w, 0, c.Body.Size())
}

// serveZIP streams all attachments of a message as a ZIP file. It does not compress them, because
// most are compressed already.
func (m *reader) serveZIP(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	c, err := m.openRequested(r, v)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := reserveForParts(r.Context(), c.Root, unpackCost); err != nil {
		return err
	}
	z, names, plan := zip.NewWriter(w), map[string]bool{}, planBody(c.Root)
	for _, n := range slices.Concat(plan.texts, plan.files, plan.inline) {
		found, err := attachmentsOf(c.Body, n, "")
		if len(names) == 0 && len(found) > 0 {
			serveFile(w.Header(), messageFileName(c)+".zip", "application/zip")
		}
		if err != nil || len(names) > message.MaxParts ||
			addToZIP(z, found, names, c.InternalDate) != nil {
			panic(http.ErrAbortHandler) // so that the download does not look complete
		}
	}
	if len(names) == 0 {
		return web.ErrNotFound
	}
	_ = z.Close() // fails only when the client has gone away
	return nil
}

func addToZIP(z *zip.Writer, files []attachment, names map[string]bool, date time.Time) error {
	for _, f := range files {
		out, err := z.CreateHeader(
			&zip.FileHeader{Name: uniqueName(names, string(f.Name)), Modified: date})
		if err != nil {
			return err
		}
		if _, err := io.Copy(out, f.open()); err != nil {
			return err
		}
	}
	return nil
}

// uniqueName adds a number to a name if it is taken, and records the result as taken.
func uniqueName(taken map[string]bool, name string) string {
	stem, extension := splitExtension(name)
	for n := 2; taken[strings.ToLower(name)]; n++ {
		name = fmt.Sprintf("%s (%d)%s", stem, n, extension)
	}
	taken[strings.ToLower(name)] = true
	return name
}

// messageFileName returns a file name, without an extension, for a download of a message.
func messageFileName(c *service.Content) string {
	return cmp.Or(cleanName(message.DecodeHeader(c.ParseEnvelope().Subject)), "message")
}
