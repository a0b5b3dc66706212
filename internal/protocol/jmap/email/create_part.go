package email

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"strings"

	"trivet/internal/mail/compose"
)

// partDefaults describes the place of a new part.
type partDefaults struct {
	mediaType string
	attached  bool // listed in "attachments"
	depth     int
}

// part converts an EmailBodyPart.
func (b *builder) part(path string, o object, d partDefaults) *entity {
	e := b.newEntity(path, o)
	if b.parts++; b.parts > maxParts || d.depth >= maxDepth {
		b.err = ErrTooLarge
	}
	if b.err != nil {
		return e
	}
	e.describe()
	name := e.addDisposition(d)
	params := e.readType(d)
	if name != "" {
		params["name"] = name
	}
	var id string
	switch subtype, isMultipart := strings.CutPrefix(e.mediaType, "multipart/"); {
	case isMultipart:
		e.content = compose.Multipart(subtype, params, e.subParts(d.depth+1))
	case e.take("partId", &id):
		e.setText(id, params)
	case e.take("blobId", &id):
		e.setBlob(id, params)
	default:
		e.reject(path+"partId", errors.New("a part needs a partId or a blobId"))
	}
	var contentType compose.Header
	contentType.Parameters("Content-Type", e.mediaType, params)
	e.reject(path+"type", contentType.Err())
	e.take("size", new(uint64))
	e.forbid("subParts", "only a multipart has parts")
	e.addHeaders(parseHeaderProperty)
	if path := e.claimed["content-transfer-encoding"]; path != "" {
		e.reject(path, errors.New("the server chooses the transfer encoding"))
	}
	e.content = e.content.With(e.header)
	return e
}

// isEmbedded reports whether HTML may refer to the part.
func (e *entity) isEmbedded() bool {
	return e.disposition != "attachment" && e.claimed["content-id"] != ""
}

// describe converts cid, language and location.
func (e *entity) describe() {
	var cid, location string
	var languages oneOrMore[string]
	if e.take("cid", &cid) {
		e.addField("cid", "Content-ID", func(h *compose.Header) error {
			return writeBracketed(h, headerProperty{field: "Content-ID"}, cid)
		})
	}
	add := func(property, field, value string) {
		e.addField(property, field, func(h *compose.Header) error {
			h.Words(field, strings.Split(value, " ")...)
			return nil
		})
	}
	if e.take("language", &languages) && len(languages) > 0 {
		add("language", "Content-Language", strings.Join(languages, ", "))
	}
	if e.take("location", &location) {
		add("location", "Content-Location", location)
	}
}

// headerFor returns the name of a remaining property that sets a field, or "".
func (e *entity) headerFor(field string) string {
	for name := range e.rest {
		if p, err := parseHeaderProperty(name); err == nil && strings.EqualFold(p.field, field) {
			return name
		}
	}
	return ""
}

// addDisposition converts disposition, and returns the file name.
func (e *entity) addDisposition(d partDefaults) (name string) {
	const field, maxName = "Content-Disposition", 320 // percent-encoded, a name must fit a line
	e.take("name", &name)
	if len(name) > maxName {
		e.reject(e.path+"name", fmt.Errorf("a file name can have at most %d bytes", maxName))
		name = ""
	}
	if !e.take("disposition", &e.disposition) {
		if !d.attached || e.headerFor(field) != "" {
			return name
		}
		e.disposition = "attachment"
		if e.claimed["content-id"] != "" {
			e.disposition = "inline"
		}
	}
	e.addField("disposition", field, func(h *compose.Header) error {
		if e.disposition = mime.FormatMediaType(e.disposition, nil); e.disposition == "" {
			return errors.New("a disposition is one word, such as attachment")
		}
		params := map[string]string{}
		if name != "" {
			params["filename"] = name
		}
		h.Parameters(field, e.disposition, params)
		return nil
	})
	return name
}

// readType sets the media type and returns its parameters. A Content-Type that is given as a field
// is parsed too, because the charset of a text and the boundary of a multipart are the server's.
func (e *entity) readType(d partDefaults) map[string]string {
	written := "application/octet-stream"
	if e.rest["subParts"] != nil {
		written = "multipart/mixed"
	} else if e.rest["partId"] != nil {
		written = "text/plain"
	}
	written = cmp.Or(d.mediaType, written)
	property := "type"
	if e.rest["type"] == nil && e.rest["charset"] == nil {
		property = cmp.Or(e.headerFor("Content-Type"), property)
	}
	e.take(property, &written)
	e.claim("Content-Type", e.path+property)
	mediaType, params, err := mime.ParseMediaType(written)
	if err != nil || !strings.Contains(mediaType, "/") {
		e.reject(e.path+property, fmt.Errorf("%.100q is not a media type", written))
		params = map[string]string{}
	}
	e.mediaType = mediaType
	return params
}

func (e *entity) subParts(depth int) (contents []compose.Part) {
	e.ignore("charset")
	for _, name := range []string{"partId", "blobId"} {
		e.forbid(name, "not allowed in a multipart")
	}
	var list []object
	e.take("subParts", &list)
	if len(list) == 0 {
		e.reject(e.path+"subParts", errors.New("a multipart needs at least one part"))
	}
	for i, o := range list[:min(len(list), maxParts)] { // with the multipart, that is one too many
		path := fmt.Sprintf("%ssubParts/%d/", e.path, i)
		contents = append(contents, e.part(path, o, partDefaults{depth: depth}).content)
	}
	return contents
}

func (e *entity) setText(id string, params map[string]string) {
	text, found := e.values[id]
	if !found && e.take("blobId", &id) { // a part as Email/get has returned it
		e.setBlob(id, params)
		return
	}
	if e.disposition == "attachment" || !strings.HasPrefix(e.mediaType, "text/") { // its partId may stem from another message
		e.forbid("blobId", "not allowed together with a partId that has a body value")
	}
	e.ignore("blobId", "charset")
	if !found {
		e.reject(e.path+"partId", errors.New("bodyValues has no such part"))
	}
	e.count(int64(len(text)))
	if !strings.HasPrefix(e.mediaType, "text/") {
		e.content = compose.File(e.mediaType, params, compose.Data([]byte(text)))
		return
	}
	params["charset"] = "utf-8"
	e.header.Parameters("Content-Type", e.mediaType, params)
	e.content = compose.ExactText(e.mediaType, text)
}

func (e *entity) setBlob(id string, params map[string]string) {
	if charset := ""; e.take("charset", &charset) {
		params["charset"] = charset
	}
	switch blob, err := e.Blob(id); {
	case errors.Is(err, ErrNoBlob):
		e.missing = append(e.missing, id)
	case err != nil:
		e.err = err
	default:
		e.count(blob.Size)
		e.content = compose.File(e.mediaType, params, blob.Open)
	}
}

func (b *builder) count(size int64) {
	if b.size += size; b.size > MaxAttachmentBytes {
		b.err = ErrTooLarge
	}
}
