package mail

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
)

// maxPartLevels is how deep parts have numbers.
const maxPartLevels = 100

// partPath reads the number of a part, like 1.2.
func partPath(at string) ([]int, error) {
	fields := strings.Split(at, ".")
	if len(fields) > maxPartLevels {
		return nil, web.ErrNotFound
	}
	path := make([]int, len(fields))
	for i, f := range fields {
		n, err := strconv.Atoi(f)
		if err != nil || n < 1 {
			return nil, web.ErrNotFound
		}
		path[i] = n
	}
	return path, nil
}

// downloadPolicy is that of a file: if a browser shows it all the same, nothing in it runs or loads.
const downloadPolicy = "default-src 'none'; style-src 'unsafe-inline'; sandbox"

// serveFile says that what follows is to be kept, not shown. The type is one that browsers do not run.
func serveFile(h http.Header, name, kind string) {
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition", disposition("attachment", name))
	h.Set("Content-Security-Policy", downloadPolicy)
	h.Set("Cache-Control", "private, no-store")
}

// disposition is a Content-Disposition with a name, in ASCII and as it is (RFC 6266).
func disposition(kind, name string) string {
	if value := mime.FormatMediaType(kind, map[string]string{"filename": name}); value != "" {
		return value
	}
	return kind
}

// part sends a part: as a file, or a picture to look at.
func (m *reader) part(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, it, err := m.item(r, v, storage.FieldStructure)
	if err != nil {
		return err
	}
	_, t, err := findPart(it, r.PathValue("at"))
	if err != nil {
		return err
	}
	body, err := m.store.OpenBody(r.Context(), it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	if r.URL.Query().Has("file") {
		return serveUnpacked(w, body, t.part, r.URL.Query().Get("file"))
	}
	kind := "application/octet-stream"
	if t.part.IsPicture() {
		kind = "image/" + strings.ReplaceAll(t.part.Subtype, "jpg", "jpeg")
	}
	serveFile(w.Header(), nameOf(t.part, t.at), kind)
	if r.URL.Query().Get("view") == "1" && t.part.IsPicture() {
		w.Header().Set("Content-Disposition", disposition("inline", nameOf(t.part, t.at)))
	}
	_, _ = io.Copy(w, decodedPart(body, t.part)) // fails only when the client has gone away
	return nil
}

// serveUnpacked sends one of the files within a part.
func serveUnpacked(
	w http.ResponseWriter, body *storage.Body, p *message.Part, number string,
) error {
	u, err := unpack(body, p)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(number)
	if err != nil || n < 0 || n >= len(u.files) {
		return web.ErrNotFound
	}
	a := u.attachments("")[n]
	serveFile(w.Header(), string(a.Name), "application/octet-stream")
	_, _ = io.Copy(w, a.open()) // fails only when the client has gone away
	return nil
}

// files sends all files of a message as one, packed while it is sent. They are not compressed: most are already.
func (m *reader) files(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, it, err := m.item(r, v, storage.FieldEnvelope|storage.FieldStructure)
	if err != nil {
		return err
	}
	root, err := message.ReadStructure(it.Structure)
	if err != nil {
		return &storage.Error{Op: "read message", Err: err}
	}
	body, err := m.store.OpenBody(r.Context(), it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	z, names, p := zip.NewWriter(w), map[string]bool{}, plan(root)
	for _, n := range slices.Concat(p.texts, p.files, p.inline) {
		found, err := attachmentsOf(body, n, "")
		if len(names) == 0 && len(found) > 0 {
			serveFile(w.Header(), subjectOf(it)+".zip", "application/zip")
		}
		if err != nil || len(names) > message.MaxParts ||
			pack(z, found, names, it.InternalDate) != nil {
			panic(http.ErrAbortHandler) // so that nobody takes what came for all files
		}
	}
	if len(names) == 0 {
		return web.ErrNotFound
	}
	_ = z.Close() // fails only when the client has gone away
	return nil
}

func pack(z *zip.Writer, files []attachment, names map[string]bool, date time.Time) error {
	for _, f := range files {
		out, err := z.CreateHeader(
			&zip.FileHeader{Name: another(names, string(f.Name)), Modified: date})
		if err != nil {
			return err
		}
		if _, err := io.Copy(out, f.open()); err != nil {
			return err
		}
	}
	return nil
}

// another is a name that no other file has, with a number if it has to be.
func another(taken map[string]bool, name string) string {
	stem, extension := split(name)
	for n := 2; taken[strings.ToLower(name)]; n++ {
		name = fmt.Sprintf("%s (%d)%s", stem, n, extension)
	}
	taken[strings.ToLower(name)] = true
	return name
}

// subjectOf is what a message is called as a file.
func subjectOf(it storage.Item) string {
	if e, err := message.ReadEnvelope(it.Envelope, it.Structure); err == nil {
		if subject := cleanName(message.DecodeHeader(e.Subject)); subject != "" {
			return subject
		}
	}
	return "message"
}

// decodedPart is what a part is as a file; a message in it is left as it is.
func decodedPart(body *storage.Body, p *message.Part) io.Reader {
	var content io.Reader = io.NewSectionReader(body, p.BodyOffset, p.BodySize)
	if !p.Enclosed() {
		if decoded, err := message.DecodeBody(p, content); err == nil {
			return decoded
		}
	}
	return content
}

// raw sends a message as it came.
func (m *reader) raw(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, it, err := m.item(r, v, storage.FieldEnvelope|storage.FieldStructure)
	if err != nil {
		return err
	}
	body, err := m.store.OpenBody(r.Context(), it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	serveFile(w.Header(), subjectOf(it)+".eml", "application/octet-stream")
	w.Header().Set("Content-Length", fmt.Sprint(body.Size()))
	return body.WriteRange(w, 0, body.Size())
}

// source is what is to be said of how a message came, and its octets.
type source struct {
	Subject string
	Path    string
	Back    string
	Fields  []headerField
	Text    string
	Cut     bool
	Size    int64
	Results []string // what was found out of who sent it (Authentication-Results)
	Why     *why
}

// why is what a message came to as unwanted mail, and for what reasons.
type why struct {
	Text     string
	Reasons  []whyReason
	First    bool        // nothing came from this address before
	Warnings []whyReason // what a reader has to beware of
}

// Names of reasons in verdicts, or how they begin.
const (
	reasonFirst      = "sender.first"
	reasonPhishing   = "phishing."
	reasonAttachment = "attachment."
)

type whyReason struct {
	Points, Text string
	More         string // what else is known, in English
}

type headerField struct{ Name, Value string }

// maxSource is how much of a message is shown as it came, in octets.
const maxSource = 256 << 10

// source shows the header, and the octets, of a message.
func (m *reader) source(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	b, it, err := m.item(r, v, storage.FieldEnvelope|storage.FieldStructure)
	if err != nil {
		return err
	}
	body, err := m.store.OpenBody(r.Context(), it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	root, err := message.ReadStructure(it.Structure)
	if err != nil {
		return &storage.Error{Op: "read message", Err: err}
	}
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	s := &source{Path: fmt.Sprintf("/mail/m/%d/%d", b.ID, it.UID), Back: fmt.Sprintf("%s/%d", boxPath(b.ID), it.UID), Size: body.Size(), Cut: body.Size() > maxSource}
	text := make([]byte, min(body.Size(), maxSource))
	if _, err := io.ReadFull(io.NewSectionReader(body, 0, body.Size()), text); err != nil {
		return err
	}
	s.Text = strings.ToValidUTF8(string(text), "\ufffd")
	header := text[:min(int64(len(text)), root.BodyOffset)]
	charset := root.BodyCharset()
	for field := range message.Fields(header) {
		if field.Name == nil {
			continue
		}
		value := message.DecodeHeader(message.DecodeRaw(charset, field.Value()))
		s.Fields = append(s.Fields, headerField{string(field.Name), value})
		if field.Is("Authentication-Results") {
			s.Results = append(s.Results, value)
		}
	}
	if e, err := message.ReadEnvelope(it.Envelope, it.Structure); err == nil {
		s.Subject = shownHeader(e.Subject, maxSubject)
	}
	if s.Why, err = m.why(r.Context(), it.MessageID, v); err != nil {
		return err
	}
	f.Source, f.Current = s, b.ID
	return m.render(w, r, v, f, "mail.source", http.StatusOK)
}

// why says what a message came to for the visitor's account.
func (m *reader) why(ctx context.Context, id int64, v *web.Visit) (*why, error) {
	verdict, err := m.store.SpamVerdict(ctx, id, v.Account.ID)
	switch {
	case err != nil && storage.KindOf(err) == storage.KindNotFound:
		return &why{Text: v.T("mail.no-reasons")}, nil
	case err != nil:
		return nil, err
	}
	w := &why{Text: v.T("mail.probability", v.Decimal(fmt.Sprintf("%.1f %%", 100*verdict.Probability)))}
	for _, reason := range verdict.Reasons {
		said := whyReason{Points: v.Decimal(fmt.Sprintf("%+.1f", reason.Points))}
		said.Text, said.More = v.Reason(reason.Name, reason.Text)
		w.Reasons = append(w.Reasons, said)
		w.First = w.First || reason.Name == reasonFirst
		if reason.Points > 0 && (strings.HasPrefix(reason.Name, reasonPhishing) || strings.HasPrefix(reason.Name, reasonAttachment)) {
			w.Warnings = append(w.Warnings, said)
		}
	}
	return w, nil
}

// html answers the frame of a part.
func (m *reader) html(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, it, err := m.item(r, v, storage.FieldStructure)
	if err != nil {
		return err
	}
	root, t, err := findPart(it, r.PathValue("at"))
	if err != nil {
		return err
	}
	if t.part.Type != "text" || t.part.Subtype != "html" {
		return web.ErrNotFound
	}
	body, err := m.store.OpenBody(r.Context(), it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	q := r.URL.Query()
	page, err := m.clean.Clean(it.MessageID, root, t.part, body, q.Get("images") == "1")
	if err == nil {
		page.Serve(w, v.Theme, q.Get("fit") == "1")
	}
	return err
}

// findPart is the part of a message with a number.
func findPart(it storage.Item, at string) (root *message.Part, n numbered, err error) {
	if root, err = message.ReadStructure(it.Structure); err != nil {
		return nil, n, &storage.Error{Op: "read message", Err: err}
	}
	path, err := partPath(at)
	if err != nil {
		return nil, n, err
	}
	p, ok := root.Find(path)
	if !ok {
		return nil, n, web.ErrNotFound
	}
	return root, numbered{p, at}, nil
}
