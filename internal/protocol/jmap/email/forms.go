package email

import (
	"mime"
	"net/mail"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/unicode15"
	"trivet/storage/message"
)

// parse returns the JSON value of a field. charset applies to text that is not UTF-8.
func (f form) parse(field message.Field, charset string) any {
	if f == asRaw {
		value := strings.TrimSuffix(strings.TrimSuffix(string(field.Body), "\n"), "\r")
		return strings.ToValidUTF8(strings.ReplaceAll(value, "\x00", ""), "\uFFFD")
	}
	value := message.DecodeRaw(charset, field.Value())
	switch f {
	case asText:
		return decodeText(value)
	case asAddresses:
		return addresses(message.ParseAddressList(value))
	case asGroups:
		return groups(message.ParseAddressList(value))
	case asDate:
		return date(value)
	}
	return listOrNull(bracketed(value))
}

// decodeText returns the Text form of an unfolded value. Unlike [message.DecodeHeader], it decodes
// only the encoded words that white space delimits.
func decodeText(value string) string {
	if !strings.Contains(value, "=?") {
		return unicode15.Normalize(norm.NFC, value)
	}
	var out strings.Builder
	var run []byte // of adjacent words in one charset, which may split a character
	runCharset := ""
	flush := func() {
		out.WriteString(without(message.DecodeCharset(runCharset, run), unicode.IsControl))
		run = run[:0]
	}
	for value != "" {
		var space, word string
		space, word, value = cutWord(value)
		charset, data := decodeWord(word)
		if charset != runCharset {
			flush()
		}
		if charset == "" || runCharset == "" {
			out.WriteString(space)
		}
		if charset == "" {
			out.WriteString(word)
		}
		run, runCharset = append(run, data...), charset
	}
	flush()
	return unicode15.Normalize(norm.NFC, out.String())
}

func cutWord(text string) (space, word, rest string) {
	word = strings.TrimLeft(text, " \t")
	space = text[:len(text)-len(word)]
	if end := strings.IndexAny(word, " \t"); end >= 0 {
		return space, word[:end], word[end:]
	}
	return space, word, ""
}

// decodeWord returns the charset and the bytes of an encoded word (RFC 2047). Both are empty for
// any other word, and for an unknown charset.
func decodeWord(word string) (charset, data string) {
	rest, ok := strings.CutPrefix(word, "=?")
	charset, rest, _ = strings.Cut(rest, "?")
	charset, _, _ = strings.Cut(charset, "*") // a language may follow
	if !ok || !message.KnownCharset(charset) {
		return "", ""
	}
	data, err := new(mime.WordDecoder).Decode("=?utf-8?" + rest) // leaves the bytes unconverted
	if err != nil {
		return "", ""
	}
	return strings.ToLower(charset), data
}

func without(text string, drop func(rune) bool) string {
	return strings.Join(strings.FieldsFunc(text, drop), "")
}

func addresses(list []message.Address) []any {
	out := make([]any, 0, len(list))
	for _, a := range list {
		if a.Kind == message.Mailbox {
			out = append(out, map[string]any{"name": displayName(a.Name), "email": AddrSpec(a)})
		}
	}
	return out
}

func displayName(name string) any { return orNull(strings.TrimSpace(decodeText(name))) }

// AddrSpec returns an address with its local part quoted where necessary.
func AddrSpec(a message.Address) string {
	switch {
	case a.Host == "":
		return a.Mailbox
	case !strings.ContainsAny(a.Mailbox, ` "(),:;<>@[\]`):
		return a.Addr()
	}
	written := (&mail.Address{Address: a.Addr()}).String()
	return written[1 : len(written)-1]
}

func groups(list []message.Address) []any {
	out := []any{}
	var name any
	start := 0
	for i, a := range append(list, message.Address{Kind: message.GroupEnd}) {
		if a.Kind == message.Mailbox {
			continue
		}
		if name != nil || i > start {
			out = append(out, map[string]any{"name": name, "addresses": addresses(list[start:i])})
		}
		name, start = displayName(a.Mailbox), i+1
	}
	return out
}

func date(value string) any {
	if t, ok := message.ParseDate(value); ok {
		return t.Format(time.RFC3339)
	}
	return nil
}

// bracketed returns the message ids or URLs that stand in angle brackets outside comments.
func bracketed(value string) (items []string) {
	depth := 0
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == '\\':
			i++
		case c == '(':
			depth++
		case c == ')' && depth > 0:
			depth--
		case c == '<' && depth == 0:
			item, _, closed := strings.Cut(value[i+1:], ">")
			i += len(item)
			if item = without(item, unicode.IsSpace); closed && item != "" {
				items = append(items, item)
			}
		}
	}
	return items
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func listOrNull(texts []string) any {
	if len(texts) == 0 {
		return nil
	}
	list := make([]any, len(texts))
	for i, text := range texts {
		list[i] = text
	}
	return list
}
