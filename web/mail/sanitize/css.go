package sanitize

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tdewolff/parse/v2"
	"github.com/tdewolff/parse/v2/css"
)

// Limits of CSS in a message.
const (
	maxCSS       = 512 << 10 // bytes read from all style sheets of a part
	maxCSSValue  = 500       // bytes in a value, excluding images
	maxCSSLevels = 8         // nesting depth of @media
)

// styles lists the CSS properties that a message may set. None of them positions or animates an
// element.
var styles = []string{"background", "background-color", "background-image", "background-position", "background-repeat", "background-size", "border", "border-bottom",
	"border-bottom-color", "border-bottom-left-radius", "border-bottom-right-radius", "border-bottom-style", "border-bottom-width", "border-collapse", "border-color", "border-left",
	"border-left-color", "border-left-style", "border-left-width", "border-radius", "border-right", "border-right-color", "border-right-style", "border-right-width", "border-spacing",
	"border-style", "border-top", "border-top-color", "border-top-left-radius", "border-top-right-radius", "border-top-style", "border-top-width", "border-width", "box-shadow",
	"box-sizing", "caption-side", "clear", "color", "column-gap", "direction", "display", "empty-cells", "float", "font", "font-family", "font-size", "font-style", "font-variant",
	"font-weight", "gap", "height", "hyphens", "justify-content", "align-items", "letter-spacing", "line-height", "list-style", "list-style-position", "list-style-type", "margin",
	"margin-bottom", "margin-left", "margin-right", "margin-top", "max-height", "max-width", "min-height", "min-width", "object-fit", "opacity", "overflow", "overflow-wrap", "padding",
	"padding-bottom", "padding-left", "padding-right", "padding-top", "row-gap", "table-layout", "text-align", "text-decoration", "text-decoration-color", "text-indent",
	"text-overflow", "text-shadow", "text-transform", "unicode-bidi", "vertical-align", "visibility", "white-space", "width", "word-break", "word-spacing", "word-wrap"}

// cssFunctions lists the functions allowed in a value. None of them takes a URL.
var cssFunctions = []string{"rgb(", "rgba(", "hsl(", "hsla(", "calc(", "min(", "max(", "clamp(", "linear-gradient(", "radial-gradient("}

// stylist sanitises a message's CSS. It tokenises the input and writes out only what styles and
// cssFunctions allow.
type stylist struct {
	address func(string) string // rewrites the target of url(); "" drops it from the value
}

type cssToken struct {
	kind css.TokenType
	text string
}

func cssTokens(text []byte) []cssToken {
	var out []cssToken
	// The lexer writes past the end of its input, so give it a copy.
	for l := css.NewLexer(parse.NewInputBytes(bytes.Clone(text))); ; {
		kind, data := l.Next()
		switch kind {
		case css.ErrorToken:
			return out
		case css.CommentToken, css.CDOToken, css.CDCToken:
			kind, data = css.WhitespaceToken, []byte(" ") // or url/**/( would come out as url(
		}
		out = append(out, cssToken{kind, string(data)})
	}
}

// sheet returns a sanitised style sheet.
func (s stylist) sheet(text []byte) string {
	var b strings.Builder
	s.rules(&b, cssTokens(text), 0)
	return b.String()
}

// rules writes the sanitised rules in tokens, including those inside @media.
func (s stylist) rules(b *strings.Builder, tokens []cssToken, level int) {
	for len(tokens) > 0 {
		end := slices.IndexFunc(tokens, func(t cssToken) bool { return t.kind == css.LeftBraceToken || t.kind == css.SemicolonToken })
		if end < 0 {
			return
		}
		head := trimmed(tokens[:end])
		if tokens[end].kind == css.SemicolonToken { // @import and the like
			tokens = tokens[end+1:]
			continue
		}
		var body []cssToken
		body, tokens = cssBlock(tokens[end+1:])
		switch {
		case len(head) == 0:
		case head[0].kind != css.AtKeywordToken:
			if chosen, set := selectors(head), s.declarations(body); chosen != "" && set != "" {
				b.WriteString(chosen + "{" + set + "}")
			}
		case strings.EqualFold(head[0].text, "@media") && level < maxCSSLevels:
			if query := mediaQueries(head[1:]); query != "" {
				b.WriteString("@media " + query + "{")
				s.rules(b, body, level+1)
				b.WriteString("}")
			}
		}
	}
}

// cssBlock splits tokens at the brace that closes the current block.
func cssBlock(tokens []cssToken) (body, rest []cssToken) {
	depth := 1
	for i, t := range tokens {
		switch t.kind {
		case css.LeftBraceToken:
			depth++
		case css.RightBraceToken:
			if depth--; depth == 0 {
				return tokens[:i], tokens[i+1:]
			}
		}
	}
	return tokens, nil
}

func trimmed(tokens []cssToken) []cssToken {
	for len(tokens) > 0 && tokens[0].kind == css.WhitespaceToken {
		tokens = tokens[1:]
	}
	for len(tokens) > 0 && tokens[len(tokens)-1].kind == css.WhitespaceToken {
		tokens = tokens[:len(tokens)-1]
	}
	return tokens
}

// separated splits tokens at each separator that is not in parentheses.
func separated(tokens []cssToken, by css.TokenType) [][]cssToken {
	var out [][]cssToken
	depth, from := 0, 0
	for i, t := range tokens {
		switch t.kind {
		case css.LeftParenthesisToken, css.FunctionToken:
			depth++
		case css.RightParenthesisToken:
			depth--
		case by:
			if depth <= 0 {
				out, from = append(out, trimmed(tokens[from:i])), i+1
			}
		}
	}
	return append(out, trimmed(tokens[from:]))
}

// selectors returns a rule's simple selectors: elements, classes, IDs and pseudo-classes. It drops
// the others.
func selectors(tokens []cssToken) string {
	var out []string
next:
	for _, one := range separated(tokens, css.CommaToken) {
		var b strings.Builder
		for _, t := range one {
			switch {
			case t.kind == css.WhitespaceToken:
				b.WriteByte(' ')
			case t.kind == css.ColonToken, (t.kind == css.IdentToken || t.kind == css.HashToken) && plainCSS(t.text), t.kind == css.DelimToken && strings.Contains(".>+~*", t.text):
				b.WriteString(t.text)
			default:
				continue next
			}
		}
		if b.Len() > 0 {
			out = append(out, b.String())
		}
	}
	return strings.Join(out, ",")
}

// mediaQueries returns the simple queries of a list. It drops the others.
func mediaQueries(tokens []cssToken) string {
	var out []string
	for _, one := range separated(tokens, css.CommaToken) {
		if query := mediaQuery(one); query != "" {
			out = append(out, query)
		}
	}
	return strings.Join(out, ",")
}

// mediaQuery returns a simple media query, such as one for widths, or "" for any other.
func mediaQuery(tokens []cssToken) string {
	var b strings.Builder
	depth := 0
	for _, t := range tokens {
		switch t.kind {
		case css.WhitespaceToken:
			b.WriteByte(' ')
			continue
		case css.LeftParenthesisToken:
			depth++
		case css.RightParenthesisToken:
			if depth--; depth < 0 {
				return ""
			}
		case css.IdentToken:
			if !plainCSS(t.text) || refusedMediaFeature(t.text) {
				return ""
			}
		case css.DimensionToken:
			if !plainCSS(t.text) || relativeToFrame(t.text) {
				return ""
			}
		case css.ColonToken, css.NumberToken:
		default:
			return ""
		}
		b.WriteString(t.text)
	}
	if depth != 0 || b.Len() > maxCSSValue {
		return ""
	}
	return b.String()
}

// refusedMediaFeature reports whether a message may not ask for a media feature.
func refusedMediaFeature(name string) bool {
	switch strings.ToLower(name) {
	case "prefers-color-scheme":
		return true // adapt.js derives the dark colours from the light ones
	case "height", "min-height", "max-height", "aspect-ratio", "min-aspect-ratio", "max-aspect-ratio", "orientation":
		return true // see relativeToFrame
	}
	return false
}

// relativeToFrame reports whether a dimension refers to the viewport or a container. The frame's
// height follows its content, so the content must not follow the frame.
func relativeToFrame(dimension string) bool {
	unit := strings.ToLower(strings.TrimLeft(dimension, "+-.0123456789e"))
	return strings.Contains(unit, "v") || strings.Contains(unit, "cq")
}

// declarations returns the sanitised declarations of a rule or a style attribute.
func (s stylist) declarations(tokens []cssToken) string {
	return strings.Join(s.allowed(tokens), ";")
}

// pageAttribute is like declarations, but omits those for which [pagePolicy] would drop the whole attribute.
func (s stylist) pageAttribute(tokens []cssToken) string {
	refused := func(declaration string) bool {
		return strings.ContainsAny(declaration, "(@{}") && !safeStyle.MatchString(declaration)
	}
	return strings.Join(slices.DeleteFunc(s.allowed(tokens), refused), ";")
}

func (s stylist) allowed(tokens []cssToken) (declarations []string) {
	for _, one := range separated(tokens, css.SemicolonToken) {
		if len(one) < 3 || one[0].kind != css.IdentToken {
			continue
		}
		name, value := strings.ToLower(one[0].text), trimmed(one[1:])
		if _, known := slices.BinarySearch(sortedStyles, name); !known || len(value) < 2 || value[0].kind != css.ColonToken {
			continue
		}
		if text := s.value(name, trimmed(value[1:])); text != "" {
			declarations = append(declarations, name+":"+text)
		}
	}
	return declarations
}

var sortedStyles = slices.Sorted(slices.Values(styles))

// value returns a sanitised value, or "" if it contains anything that is not allowed.
func (s stylist) value(name string, tokens []cssToken) string {
	var b strings.Builder
	depth, pictures := 0, 0
	for _, t := range tokens {
		switch t.kind {
		case css.WhitespaceToken:
			b.WriteByte(' ')
			continue
		case css.URLToken:
			// A background without its picture still has a colour.
			address := ""
			if target, ok := cssAddress(t.text); ok && strings.HasPrefix(name, "background") {
				address = s.address(target)
			}
			if address != "" {
				pictures += len(address)
				b.WriteString("url('" + address + "')")
			} else {
				b.WriteByte(' ') // or /url()* would begin a comment
			}
			continue
		case css.FunctionToken:
			t.text = strings.ToLower(t.text)
			if !slices.Contains(cssFunctions, t.text) {
				return ""
			}
			depth++
		case css.LeftParenthesisToken:
			depth++
		case css.RightParenthesisToken:
			if depth--; depth < 0 {
				return ""
			}
		case css.DimensionToken:
			if relativeToFrame(t.text) {
				return ""
			}
		case css.StringToken:
			text, ok := cssString(t.text)
			if !ok {
				return ""
			}
			b.WriteString("'" + text + "'")
			continue
		case css.IdentToken, css.HashToken, css.NumberToken, css.PercentageToken, css.CommaToken:
		case css.DelimToken:
			if !strings.Contains("/+-*!", t.text) {
				return ""
			}
		default:
			return ""
		}
		if !plainCSS(t.text) {
			return ""
		}
		b.WriteString(t.text)
	}
	if depth != 0 || b.Len()-pictures > maxCSSValue {
		return ""
	}
	return strings.Trim(b.String(), " ")
}

// plainCSS reports whether text is free of escapes, quotes, control characters and HTML syntax.
func plainCSS(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f || strings.ContainsRune("<>\\'\"&", r) })
}

// cssString returns the content of a quoted string, and reports whether it is safe.
func cssString(text string) (string, bool) {
	if len(text) < 2 || text[0] != text[len(text)-1] {
		return "", false
	}
	return text[1 : len(text)-1], plainCSS(text[1 : len(text)-1])
}

// cssAddress returns the target of a url() token, and reports whether it is safe.
func cssAddress(text string) (string, bool) {
	_, text, _ = strings.Cut(text, "(")
	text = strings.TrimSpace(strings.TrimSuffix(text, ")"))
	if strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") {
		return cssString(text)
	}
	return text, !strings.ContainsAny(text, "<>\\'\"") // & is common in addresses, see rewriter.address
}
