// Package highlight marks the terms of a search in text and in HTML. Like the search, it ignores
// case and diacritics.
package highlight

import (
	"bytes"
	"cmp"
	"html/template"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"

	"trivet/storage/message"
)

// Terms are the words and phrases to mark.
type Terms []string

// span is a range of bytes in a text.
type span struct{ start, end int }

func fold(dst []byte, text string) []byte {
	return append(dst, message.Unaccent(message.AppendFolded(nil, []byte(text)))...)
}

// foldWithOffsets returns text folded, and for each byte of that the offset of its character in
// text. The offsets are nil if the two are the same.
func foldWithOffsets(text string) (folded []byte, offsets []int32) {
	if !message.HasEightBit([]byte(text)) {
		return fold(nil, text), nil
	}
	for at := 0; at < len(text); {
		_, size := utf8.DecodeRuneInString(text[at:])
		folded = fold(folded, text[at:at+size])
		for len(offsets) < len(folded) {
			offsets = append(offsets, int32(at))
		}
		at += size
	}
	return folded, append(offsets, int32(len(text)))
}

// find returns the places of the terms in text, in order and without overlaps.
func (t Terms) find(text string) (spans []span) {
	if len(t) == 0 {
		return nil
	}
	folded, offsets := foldWithOffsets(text)
	for _, term := range t {
		needle := fold(nil, term)
		for at := 0; len(needle) > 0; {
			i := bytes.Index(folded[at:], needle)
			if i < 0 {
				break
			}
			spans = append(spans, original(span{at + i, at + i + len(needle)}, offsets))
			at += i + len(needle)
		}
	}
	return merge(spans)
}

// original converts a span of the folded text to the whole characters that it came from.
func original(s span, offsets []int32) span {
	if offsets == nil {
		return s
	}
	for offsets[s.end] == offsets[s.end-1] {
		s.end++
	}
	return span{int(offsets[s.start]), int(offsets[s.end])}
}

func merge(spans []span) (merged []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	for _, s := range spans {
		if n := len(merged) - 1; n >= 0 && s.start <= merged[n].end {
			merged[n].end = max(merged[n].end, s.end)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// Text returns plain text as HTML, with the terms in mark elements.
func (t Terms) Text(text string) template.HTML { return template.HTML(mark(text, t.find(text))) }

func mark(text string, spans []span) string {
	var b strings.Builder
	at := 0
	for _, s := range spans {
		b.WriteString(template.HTMLEscapeString(text[at:s.start]))
		b.WriteString("<mark>" + template.HTMLEscapeString(text[s.start:s.end]) + "</mark>")
		at = s.end
	}
	b.WriteString(template.HTMLEscapeString(text[at:]))
	return b.String()
}

// rawText lists the elements whose content is not markup.
var rawText = []string{"style", "script", "title", "textarea"}

// HTML marks the terms in the text of HTML that is already safe, and opens the folded quotations that
// contain one.
func (t Terms) HTML(source []byte) []byte {
	var out bytes.Buffer
	z, inRawText := html.NewTokenizer(bytes.NewReader(source)), false
	folded := 0 // in a closed details element, the offset in out after the element's name
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		start := out.Len()
		out.Write(z.Raw()) // before the tokenizer decodes it in place
		if kind == html.TextToken && !inRawText {
			text := string(z.Text())
			if spans := t.find(text); len(spans) > 0 {
				out.Truncate(start)
				out.WriteString(mark(text, spans))
				if folded > 0 {
					out, folded = *bytes.NewBuffer(slices.Insert(out.Bytes(), folded, []byte(" open")...)), 0
				}
			}
		}
		name, _ := z.TagName()
		if string(name) == "details" {
			folded = 0
			if kind == html.StartTagToken {
				folded = start + len("<details")
			}
		}
		inRawText = kind == html.StartTagToken && slices.Contains(rawText, string(name))
	}
	return out.Bytes()
}

// Excerpt returns a line of text that starts shortly before the first term, or "" if text has none.
func (t Terms) Excerpt(text string) string {
	const before, after = 24, 240 // bytes
	spans := t.find(text)
	if len(spans) == 0 {
		return ""
	}
	hit := spans[0].start
	start, prefix := max(0, hit-before), ""
	if start > 0 {
		start, prefix = start+1+strings.IndexAny(text[start:hit], " \t\n"), "… "
	}
	line := strings.ToValidUTF8(text[start:min(len(text), hit+after)], "")
	return prefix + strings.Join(strings.Fields(line), " ")
}
