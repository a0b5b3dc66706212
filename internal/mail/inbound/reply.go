package inbound

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/html"

	"trivet/internal/base/lazyregexp"
)

var (
	replySubject   = lazyregexp.New(`(?i)^(\[[^\]]*\] *)*(re|aw|sv|antw|odp|res|r|回复|答复)\pZ*[:：]`)
	forwardSubject = lazyregexp.New(`(?i)^(\[[^\]]*\] *)*(fwd?|wg|tr|rv|enc|vb|pd|doorst|转发)\pZ*[:：]`)
	postscript     = lazyregexp.New(`(?i)^p\.? ?[sd]\b`)
	forwardLine    = lazyregexp.New(`(?i)^[> ]*(-{2,}.*(forwarded|weitergeleitet|transféré|reenviado|inoltrato|` +
		`doorgestuurd|encaminhada).*--|(begin forwarded|anfang der weitergeleiteten|début du message réexpédié).*:)\s*$`)
)

// Limits on the work for one message.
const (
	maxLines       = 10_000 // the rest counts as one line
	maxComparisons = 100
	maxOriginal    = 1 << 20 // bytes that quotations are compared with
	maxSignature   = 12      // lines; more are taken for text
)

// line is a line of a message's text.
type line struct {
	text   string
	quoted bool // it begins with ">", or is in a blockquote
}

func (l line) blank() bool { return !l.quoted && strings.TrimSpace(l.text) == "" }

// Answers sets ReplyText, given the text and the HTML of the message that m answers. Either is empty if
// it is unknown. Whatever may be the writer's own words stays.
func (m *Message) Answers(text, document string) {
	lines := m.lines()
	forwarded := forwardSubject.MatchString(m.Subject)
	if !forwarded && (len(m.References) > 0 || replySubject.MatchString(m.Subject)) {
		r := reply{Message: m, original: letters(text[:min(len(text), maxOriginal)] +
			textOf(document[:min(len(document), maxOriginal)]))}
		lines = r.withoutQuotations(lines)
	}
	if !forwarded {
		lines = withoutSignature(lines)
	}
	m.ReplyText = join(lines, "\n")
	if m.ReplyText == "" { // the answer may be inside the quotation
		m.ReplyText = strings.TrimSpace(m.Text)
	}
}

// reply separates the new text of a message from the message that it answers.
type reply struct {
	*Message
	original    string // the letters of the answered message, if it is known
	comparisons int
	kept        []line
	quoting     bool // a quotation has been removed
	resumed     int  // the length of kept at that time
}

func (r *reply) withoutQuotations(lines []line) []line {
	for len(lines) > 0 {
		n := 1
		switch {
		case matches(forwardLine, lines[0].text):
			return append(r.kept, lines...)
		case lines[0].quoted:
			for n < len(lines) && lines[n].quoted {
				n++
			}
			r.addBlock(lines[:n])
		case r.beginsOriginal(lines):
			r.beginQuotation(trimEnd(r.kept, isRule))
			if n = quotationAfterHeader(lines); n == 0 {
				return r.kept
			}
		default:
			r.kept = append(r.kept, lines[0])
		}
		lines = lines[n:]
	}
	return r.kept
}

// addBlock keeps some quoted lines, unless they are from the answered message.
func (r *reply) addBlock(block []line) {
	before := trimEnd(r.kept, line.blank)
	n, certain := attributionIn(before[r.resumed:])
	continues := r.quoting && len(before) == r.resumed
	if !certain && !continues && !beginsWithAttribution(block) && !r.isOriginal(before, block) {
		r.kept = append(r.kept, block...)
		return
	}
	r.beginQuotation(before[:len(before)-n])
}

// beginQuotation keeps only the lines that come before a quotation and its attribution.
func (r *reply) beginQuotation(before []line) {
	r.kept = trimEnd(before, line.blank)
	r.quoting = true
	r.resumed = len(r.kept)
}

// isOriginal judges quoted lines without an attribution. If the answered message is unknown, they must
// resume a quotation after an answer.
func (r *reply) isOriginal(before, block []line) bool {
	if r.original == "" {
		return r.quoting && !matches(endsInColon, before[len(before)-1].text)
	}
	r.comparisons++
	return r.comparisons <= maxComparisons && strings.Contains(r.original, letters(join(block, "")))
}

// withoutSignature removes a short signature at the end (RFC 3676 section 4.3).
func withoutSignature(lines []line) []line {
	lines = trimEnd(lines, line.blank)
	for i, l := range slices.Backward(lines) {
		if l.quoted || len(lines)-i > maxSignature || matches(forwardLine, l.text) || matches(postscript, l.text) {
			break
		}
		if l.text == "-- " {
			return lines[:i]
		}
	}
	return lines
}

func trimEnd(lines []line, unwanted func(line) bool) []line {
	for len(lines) > 0 && unwanted(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	return lines
}

func join(lines []line, separator string) string {
	texts := make([]string, len(lines))
	for i, l := range lines {
		texts[i] = l.text
	}
	return strings.TrimSpace(strings.Join(texts, separator))
}

// letters returns the letters and digits of a text, which quoting and wrapping do not change.
func letters(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, text)
}

// The lines that stand for the tags of a blockquote. They are noncharacters.
const (
	quoteStart = "\uFDD0"
	quoteEnd   = "\uFDD1"
)

var withoutMarks = strings.NewReplacer(quoteStart, "", quoteEnd, "")

func (m *Message) lines() (all []line) {
	text := m.Text
	if m.derived {
		text = textOf(markQuotations(m.HTML))
	}
	depth := 0
	for i, s := range strings.SplitN(text, "\n", maxLines+1) {
		switch {
		case i == maxLines:
			all = append(all, line{text: withoutMarks.Replace(s)})
		case strings.TrimSpace(s) == quoteStart:
			depth++
		case strings.TrimSpace(s) == quoteEnd:
			depth = max(0, depth-1)
		default:
			all = append(all, line{s, depth > 0 || strings.HasPrefix(s, ">")})
		}
	}
	return all
}

// markQuotations replaces the tags of blockquotes by paragraphs that survive the conversion to text.
func markQuotations(document string) string {
	var out strings.Builder
	tokens := html.NewTokenizer(strings.NewReader(document))
	for kind := tokens.Next(); kind != html.ErrorToken; kind = tokens.Next() {
		raw := tokens.Raw()
		switch name, _ := tokens.TagName(); {
		case string(name) != "blockquote":
			out.Write(raw)
		case kind == html.StartTagToken:
			out.WriteString("<p>" + quoteStart + "</p>")
		default:
			out.WriteString("<p>" + quoteEnd + "</p>")
		}
	}
	return out.String()
}
