package inbound

import (
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

var (
	// separator matches a line after which only a signature or the original follows.
	separator = regexp.MustCompile(`(?i)^(-- |-{3,} ?(original.?(message|nachricht)|ursprüngliche nachricht|` +
		`message d.origine|mensaje original|messaggio originale) ?-{3,}\s*)$`)
	// Outlook repeats the header of the original, and does not mark its lines.
	fromLine = regexp.MustCompile(`^\*?(From|Von|De|Da|Van|Fra|Från|Od|От|من|发件人|差出人)\pZ*[:：]`)
	dateLine = regexp.MustCompile(`^\*?(Sent|Date|Gesendet|Datum|Envoyé|Enviado( el)?|Fecha|Inviato|` +
		`Verzonden|Sendt|Skickat|Wysłano|Отправлено|تاريخ الإرسال|发送时间|送信日時)\pZ*[:：]`)
	// attribution matches "On Monday, Ann wrote:", and wrappedStart the first of its two lines.
	attribution  = regexp.MustCompile(`(\d.*|@.*|wrote|writes|schrieb.*|écrit|escribió|scritto)\pZ*[:：]\s*$`)
	wrappedStart = regexp.MustCompile(`^(On|Am|Le|El|Il|Op|Em) .*\d:\d\d`)
)

// newText returns text without quoted lines, their attributions, an appended original and the
// signature. Answers between quotations stay.
func newText(text string) string {
	var kept []string
	quoting := false
	for line := range strings.SplitSeq(text, "\n") {
		if separator.MatchString(line) {
			break
		}
		if last := len(kept) - 1; last >= 0 && dateLine.MatchString(line) && fromLine.MatchString(kept[last]) {
			return strings.TrimSpace(strings.TrimRight(strings.Join(kept[:last], "\n"), "_- \n"))
		}
		if !strings.HasPrefix(line, ">") {
			kept, quoting = append(kept, line), quoting && line == ""
		} else if !quoting {
			kept, quoting = withoutAttribution(kept), true
		}
	}
	return strings.TrimSpace(strings.Join(kept, "\n"))
}

// withoutAttribution removes the lines that introduce a quotation from the end of lines.
func withoutAttribution(lines []string) []string {
	end := len(lines)
	for end > 0 && strings.TrimSpace(lines[end-1]) == "" {
		end--
	}
	if end > 0 && attribution.MatchString(lines[end-1]) {
		if end--; end > 0 && !wrappedStart.MatchString(lines[end]) && wrappedStart.MatchString(lines[end-1]) {
			end--
		}
	}
	return lines[:end]
}

// markQuotations replaces each blockquote element by one quoted line.
func markQuotations(document string) string {
	var out strings.Builder
	tokens, depth := html.NewTokenizer(strings.NewReader(document)), 0
	for kind := tokens.Next(); kind != html.ErrorToken; kind = tokens.Next() {
		raw := tokens.Raw()
		switch name, _ := tokens.TagName(); {
		case string(name) == "blockquote" && kind == html.StartTagToken:
			out.WriteString("<p>&gt;</p>")
			depth++
		case string(name) == "blockquote":
			depth = max(0, depth-1)
		case depth == 0:
			out.Write(raw)
		}
	}
	return out.String()
}
