package wire

import (
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ContentType is the media type of WebDAV XML documents.
const ContentType = "application/xml; charset=utf-8"

// XML is markup that is ready to be sent.
type XML string

// Text escapes character data. It drops characters that are illegal in XML, which would make a
// client fail, and escapes carriage returns, which a parser would otherwise drop.
func Text(text string) XML {
	var b strings.Builder
	done := 0
	for i, r := range text {
		escaped, size := "", 1
		switch {
		case r == '<':
			escaped = "&lt;"
		case r == '>':
			escaped = "&gt;"
		case r == '&':
			escaped = "&amp;"
		case r == '\r':
			escaped = "&#13;"
		case r < ' ' && r != '\n' && r != '\t':
		case utf8.RuneError <= r && r <= 0xffff:
			_, size = utf8.DecodeRuneInString(text[i:])
			escaped = string(utf8.RuneError)
		default:
			continue
		}
		if done == 0 {
			b.Grow(len(text) + len(text)/4)
		}
		b.WriteString(text[done:i])
		b.WriteString(escaped)
		done = i + size
	}
	if done == 0 {
		return XML(text)
	}
	b.WriteString(text[done:])
	return XML(b.String())
}

// Number formats an integer.
func Number(n int64) XML { return XML(strconv.FormatInt(n, 10)) }

// Join concatenates XML fragments.
func Join(parts ...XML) XML {
	if len(parts) == 1 {
		return parts[0]
	}
	var b strings.Builder
	for _, p := range parts {
		b.WriteString(string(p))
	}
	return XML(b.String())
}

// Tag writes an element.
func Tag(name string, content ...XML) XML { return tag(name, nil, content) }

// Empty returns an empty element. attrs alternates attribute names and values.
func Empty(name string, attrs ...string) XML { return tag(name, attrs, nil) }

func tag(name string, attrs []string, content []XML) XML {
	if end := strings.LastIndexByte(name, '}'); end > 0 {
		name, attrs = name[end+1:], append(attrs, "xmlns", name[1:end])
	}
	var written strings.Builder
	for i := 0; i < len(attrs); i += 2 {
		value := strings.ReplaceAll(string(Text(attrs[i+1])), `"`, "&quot;")
		written.WriteString(" " + attrs[i] + `="` + value + `"`)
	}
	inner := string(Join(content...))
	if inner == "" {
		return XML("<" + name + written.String() + "/>")
	}
	return XML("<" + name + written.String() + ">" + inner + "</" + name + ">")
}

// Href writes a D:href.
func Href(url string) XML { return Tag("D:href", Text(url)) }

// Status writes a D:status.
func Status(code int) XML {
	return Tag("D:status", XML("HTTP/1.1 "+strconv.Itoa(code)+" "+http.StatusText(code)))
}

// PropStat writes properties with their status; nothing if there are none.
func PropStat(code int, properties ...XML) XML {
	if len(properties) == 0 {
		return ""
	}
	return "<D:propstat><D:prop>" + Join(properties...) + "</D:prop>" + Status(code) +
		"</D:propstat>"
}

// Document returns a complete XML document with the given root element.
func Document(root string, content ...XML) string {
	return opening(root) + string(Join(content...)) + "</" + root + ">\n"
}

func opening(root string) string {
	text := `<?xml version="1.0" encoding="utf-8"?>` + "\n<" + root
	for _, n := range namespaces {
		text += " xmlns:" + n[0] + `="` + n[1] + `"`
	}
	return text + ">"
}
