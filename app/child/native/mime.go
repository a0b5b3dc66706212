package native

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"mime"
	"mime/multipart"

	"trivet/storage/message"
)

// parseForm(type, bytes) returns each field's name and data, and a file's name and type.
func parseForm(a Args) (any, error) {
	mediaType, params, _ := mime.ParseMediaType(a.String(0))
	if mediaType != "multipart/form-data" {
		return nil, fmt.Errorf("a body of type %q is not a form", a.String(0))
	}
	parts := multipart.NewReader(bytes.NewReader(a.Bytes(1)), params["boundary"])
	var fields []any
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF { // not errors.Is: a truncated form wraps io.EOF
			return fields, nil
		}
		var data []byte
		if err == nil {
			data, err = io.ReadAll(part)
		}
		if err != nil {
			return nil, fmt.Errorf("malformed form: %w", err)
		}
		field := []any{part.FormName(), data}
		_, disposition, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if name, isFile := disposition["filename"]; isFile {
			field = append(field, name, cmp.Or(part.Header.Get("Content-Type"), "text/plain"))
		}
		fields = append(fields, field)
	}
}

// parseMail(bytes) returns subject, text, HTML, and each attachment's name, type and data.
func parseMail(a Args) (any, error) {
	raw := a.Bytes(0)
	m, err := message.ScanParts(bytes.NewReader(raw))
	var files []any
	texts := map[string][]byte{}
	m.Root.Walk(func(p *message.Part) bool {
		var data []byte
		var body io.Reader = bytes.NewReader(raw[p.BodyOffset:p.End()])
		switch {
		case len(p.Children) > 0:
		case p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") && !p.Attachment():
			data, err = io.ReadAll(message.DecodeText(p, body))
			texts[p.Subtype] = append(texts[p.Subtype], data...)
		default:
			if body, err = message.DecodeBody(p, body); err == nil {
				data, err = io.ReadAll(body)
			}
			files = append(files, []any{p.Filename(), p.Type + "/" + p.Subtype, data})
		}
		return err == nil
	})
	text, html := string(texts["plain"]), texts["html"]
	if text == "" {
		text = message.TextFromHTML(bytes.NewReader(html), len(html))
	}
	return []any{message.DecodeHeader(m.Envelope.Subject), text, string(html), files}, err
}
