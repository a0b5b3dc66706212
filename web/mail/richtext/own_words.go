package richtext

import (
	"strings"

	"trivet/internal/base/lazyregexp"
)

// This file finds the parts of a message in the output of [Tidy]: the author's own words, the signature, and
// what is quoted or forwarded.

const (
	emptyLine     = `<div><br/?></div>`
	signatureLine = `<div[^>]*>--[ \x{a0}]?</div>`
	forwardLine   = `<div[^>]*>-{10}[ \x{a0}]`
	// attributionLine matches "Kim wrote on 3 May 2026:" in any language.
	attributionLine = `<div[^>]*>[^<]*\d{4}[^<]*:</div>`
	// quoteMark stands for a quotation. Tidy leaves no comments.
	quoteMark = "<!---->"
)

var (
	afterOwnWords = lazyregexp.New(`(?:` + emptyLine + `)*(?:` + signatureLine + `|` + forwardLine +
		`|(?:` + attributionLine + `(?:` + emptyLine + `)*)?<blockquote|$)`)
	forwarded   = lazyregexp.New(`(?s)` + forwardLine + `.*`)
	quoteTag    = lazyregexp.New(`</?blockquote[^>]*>`)
	attribution = lazyregexp.New(attributionLine + `(?:` + emptyLine + `)*` + quoteMark)
	signature   = lazyregexp.New(`(?s)` + signatureLine + `.*?(?:` + quoteMark + `|$)`)
	emptyEnds   = lazyregexp.New(`^(?:` + emptyLine + `)+|(?:` + emptyLine + `)+$`)
	pictureTag  = lazyregexp.New(`<img [^>]*>`)
)

// AddToOwnWords inserts HTML below the first words of a text, and above its signature and quotation.
func AddToOwnWords(text, more string) string {
	end := afterOwnWords.FindStringIndex(text)[0]
	return text[:end] + more + text[end:]
}

// OwnWords returns a text without its signature. Of a reply or a forward it also drops the other message,
// and keeps the answers between its lines.
func OwnWords(text string, response bool) string {
	if response {
		text = markQuotations(forwarded.ReplaceAllString(text, ""))
		if at := attribution.FindStringIndex(text); at != nil && at[1] == strings.Index(text, quoteMark)+len(quoteMark) {
			text = text[:at[0]] + quoteMark + text[at[1]:]
		}
	}
	return emptyEnds.ReplaceAllString(Tidy(signature.ReplaceAllString(text, "")), "")
}

// markQuotations replaces each outermost blockquote with quoteMark.
func markQuotations(text string) string {
	var b strings.Builder
	depth, from := 0, 0
	for _, tag := range quoteTag.FindAllStringIndex(text, -1) {
		if depth == 0 {
			b.WriteString(text[from:tag[0]] + quoteMark)
		}
		if text[tag[0]+1] == '/' {
			depth--
		} else {
			depth++
		}
		from = tag[1]
	}
	return b.String() + text[from:]
}

// Pictures returns the img elements of a text.
func Pictures(text string) []string { return pictureTag.FindAllString(text, -1) }
