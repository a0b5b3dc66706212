package inbound

import (
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
)

// The parts of an attribution, such as "On 3 May 2027 at 10:00, Ann <ann@example.org> wrote:".
var (
	endsInColon = lazyregexp.New(`[:：]\s*$`)
	sentenceEnd = lazyregexp.New(`[.!?]\s*$`)
	wrote       = lazyregexp.New(`(?i)\b(wrote|writes|schrieb|schreef|skrev|escribió|scritto|escreveu|napisał|pisze|` +
		`napsal|kirjoitti)|a écrit|пишет|написал|写道|كتب`)
	dateOrTime = lazyregexp.New(`\d:\d\d|\b20\d\d\b|\d[./]\d\d?[./]\d\d`)
	dateFirst  = lazyregexp.New(`^[> ]*((On|Am|Le|El|Il|Op|Em|Den|Dne|W dniu) |在|في |(\pL+\.?,? )?\d)`)
	anAddress  = lazyregexp.New(`<\s*[^\s<>]+@[^\s<>]+\s*>`)
	nameFirst  = lazyregexp.New(`^[> ]*(\p{Lu}\S* ){1,4}(wrote on|schrieb am|schreef op|a écrit le) `)
	// prose matches words that a writer puts where a mail program puts a name.
	prose = lazyregexp.New(` (the|my|your|our|I|it|he|she|we|you|they|die|das|mein\w*|Ihr\w*|ich|es|mon|votre) `)
	// onlyName matches "Ann Bauer wrote:", but not "The installer wrote:".
	onlyName = lazyregexp.New(`^(On [^:]*, )?(\p{Lu}\S{2,} |\S+@\S+ ){1,3}(wrote|writes|schrieb|a écrit|escribió|ha scritto)\pZ*:\s*$`)
)

// maxMatched is the length of the longest line that a mail program writes to introduce a quotation.
const maxMatched = 500

func matches(pattern *lazyregexp.Regexp, text string) bool {
	return len(text) <= maxMatched && pattern.MatchString(text)
}

// isAttribution reports whether a mail program has written a text to introduce a quotation.
func isAttribution(text string) bool {
	if !matches(endsInColon, text) {
		return false
	}
	dated := (dateFirst.MatchString(text) || nameFirst.MatchString(text)) && dateOrTime.MatchString(text)
	hasVerb := wrote.MatchString(text)
	return dated && hasVerb && !prose.MatchString(text) || (dated || hasVerb) && anAddress.MatchString(text) || onlyName.MatchString(text)
}

// attributionIn returns how many of the last lines are an attribution, which may be wrapped. If it is
// not certain, they are one only before text that is known to be quoted.
func attributionIn(lines []line) (n int, certain bool) {
	if len(lines) == 0 {
		return 0, false
	}
	for n = 1; n <= min(3, len(lines)) && !lines[len(lines)-n].blank(); n++ {
		first := lines[len(lines)-n].text
		if n > 1 && matches(sentenceEnd, first) {
			break
		}
		begins := matches(dateFirst, first) && dateOrTime.MatchString(first) || matches(nameFirst, first) ||
			strings.HasSuffix(first, "<")
		if begins && isAttribution(join(lines[len(lines)-n:], " ")) {
			return n, true
		}
	}
	last := lines[len(lines)-1].text
	if isAttribution(last) {
		return 1, true
	}
	if matches(endsInColon, last) && dateFirst.MatchString(last) && wrote.MatchString(last) {
		return 1, false
	}
	return 0, false
}

// beginsWithAttribution reports whether quoted lines include their attribution, as Apple Mail's do.
func beginsWithAttribution(block []line) bool {
	i := slices.IndexFunc(block, func(l line) bool { return strings.Trim(l.text, "> ") != "" })
	return i >= 0 && (isAttribution(block[i].text) ||
		matches(dateFirst, block[i].text) && isAttribution(join(block[i:min(i+2, len(block))], " ")))
}

// Outlook and others repeat the header of the answered message, and do not mark its lines.
var (
	originalLine = lazyregexp.New(`(?i)^-{3,} ?(original.?(message|nachricht)|ursprüngliche nachricht|` +
		`message d.origine|mensaje original|messaggio originale) ?-{3,}\s*$`)
	fromField = fieldNamed(`From|Von|De|Da|Van|Fra|Från|Od|От|من|发件人|差出人`)
	dateField = fieldNamed(`Sent|Date|Gesendet|Datum|Envoyé|Enviad[oa]( el| em)?|Fecha|Inviato|Data|` +
		`Verzonden|Sendt|Skickat|Wysłano|Отправлено|تاريخ الإرسال|发送时间|送信日時`)
	subjectField = fieldNamed(`Subject|Betreff|Objet|Asunto|Oggetto|Assunto|Onderwerp|Emne|Ämne|Temat|Тема|` +
		`الموضوع|主题|件名`)
	toField = fieldNamed(`To|An|À|Para|Aan|Til`)
)

func fieldNamed(names string) *lazyregexp.Regexp {
	return lazyregexp.New(`^\*?(?:` + names + `)\pZ*[:：]`)
}

// maxHeaderLines limits a repeated header.
const maxHeaderLines = 10

// beginsOriginal reports whether some lines are the answered message, without marks of quotation.
func (r *reply) beginsOriginal(lines []line) bool {
	first := lines[0].text
	announced := matches(originalLine, first)
	if !announced && !matches(fromField, first) && !matches(dateField, first) &&
		!matches(subjectField, first) && !matches(toField, first) {
		return false
	}
	from := valueOf(fromField, lines)
	subject := letters(valueOf(subjectField, lines))
	switch {
	case !announced && (from == "" || valueOf(dateField, lines) == ""):
		return false
	case subject != "" && strings.HasSuffix(letters(textutil.Truncate(r.Subject, maxMatched)), subject), r.namesRecipient(from):
		return true
	case strings.Contains(from, "@"): // it may be somebody else's message
		return subject == "" && (announced || len(r.To) == 0)
	}
	before := trimEnd(r.kept, line.blank)
	return announced || len(before) > 0 && isRule(before[len(before)-1])
}

// quotationAfterHeader returns the index of the text after a repeated header if that text is marked as
// quoted, so that answers may follow it. Otherwise it returns 0.
func quotationAfterHeader(lines []line) int {
	ended := false
	for i, l := range lines[:min(len(lines), maxHeaderLines)] {
		if l.quoted {
			return i
		}
		if !l.blank() && (ended || i > 0 && !strings.ContainsAny(l.text, ":：@")) {
			break
		}
		ended = l.blank()
	}
	return 0
}

// valueOf returns a field of the header with which some lines begin, or "".
func valueOf(name *lazyregexp.Regexp, lines []line) string {
	for i, l := range lines[:min(len(lines), maxHeaderLines)] {
		if matches(name, l.text) {
			return name.ReplaceAllString(l.text, "")
		}
		// A wrapped list of addresses continues the header, but a sentence ends it.
		if i > 0 && !strings.ContainsAny(l.text, ":：@") {
			break
		}
	}
	return ""
}

// namesRecipient reports whether a text has an address in the domain of the reply's first recipient.
func (r *reply) namesRecipient(text string) bool {
	return len(r.To) > 0 && strings.Contains(strings.ToLower(text), "@"+textutil.DomainOf(r.To[0]))
}

// isRule reports whether a line is a horizontal rule, or empty.
func isRule(l line) bool { return strings.Trim(l.text, "_- ") == "" }
