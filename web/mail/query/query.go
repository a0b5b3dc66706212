package query

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"trivet/storage/message"
)

// Query is a parsed search. All of its clauses must match.
type Query struct {
	Clauses []Clause
	In      []Clause // those that choose folders; see [Query.Searches]
	Unclear []string // words that look like operators, and are searched for as text
	Me      []string // the addresses that "from:me" and "to:me" stand for; set by the caller
}

// Clause matches if one of its terms does.
type Clause []Term

// Field names the property of a message that a term tests.
type Field string

// The fields. Those from Unread on have no value.
const (
	Text       Field = "text"
	Folder     Field = "folder"
	From       Field = "from"
	To         Field = "to"
	Subject    Field = "subject"
	Filename   Field = "filename"
	Label      Field = "label"
	Before     Field = "before"
	After      Field = "after"
	Larger     Field = "larger"
	Smaller    Field = "smaller"
	Unread     Field = "unread"
	Read       Field = "read"
	Flagged    Field = "flagged"
	Answered   Field = "answered"
	Attachment Field = "attachment"
)

// mailingList tests the List-Id field.
const mailingList Field = "list"

// Term is one word, phrase or operator.
type Term struct {
	Field Field
	Not   bool
	Value string // as typed; a day as 2006-01-02
	Size  int64  // Larger, Smaller: bytes

	typed string
	day   time.Time
	me    bool // From, To: the user's own addresses
}

var operators = map[string]Field{
	"from": From, "von": From, "to": To, "an": To, "cc": To, "subject": Subject, "betreff": Subject,
	"filename": Filename, "datei": Filename, "label": Label, "before": Before, "vor": Before,
	"after": After, "since": After, "nach": After,
	"larger": Larger, "größer": Larger, "smaller": Smaller, "kleiner": Smaller,
	"in": Folder, "bcc": To, "list": mailingList, "size": Larger,
	"older": Before, "older_than": Before, "newer": After, "newer_than": After,
}

var states = map[string]Field{
	"attachment": Attachment, "attachments": Attachment, "anhang": Attachment,
	"unread": Unread, "unseen": Unread, "ungelesen": Unread,
	"read": Read, "seen": Read, "gelesen": Read,
	"flagged": Flagged, "starred": Flagged, "markiert": Flagged,
	"answered": Answered, "replied": Answered, "beantwortet": Answered,
}

var (
	// likeOperator matches words that look like operators, including those of other mail programs,
	// but not URLs or times of day.
	likeOperator = regexp.MustCompile(`^-?(?:[\pL_]{2,}:(?:[^/]|$)|[({]|(?:OR|NOT)$)`)
	groupedValue = regexp.MustCompile(`^\pL+:[({]`)
	prefixSearch = regexp.MustCompile(`[\pL\pN]\*+$`)
	replyPrefix  = regexp.MustCompile(`(?i)^(?:re|aw|fwd?|wg):`)
	ageForm      = regexp.MustCompile(`^(\d{1,4})([hdwmy])$`)
	sizeForm     = regexp.MustCompile(`^(\d{1,9}(?:\.\d+)?)([kmg]?)b?$`)
)

// Fold returns text case-folded and without diacritics, for comparison.
func Fold(text string) string {
	return string(message.Unaccent(message.AppendFolded(nil, []byte(text))))
}

// Parse reads words, "phrases", operators, -negations and OR, which binds more tightly than a
// space.
func Parse(text string, zone *time.Location) (q Query) {
	words, or := splitQuery(text), false
	for i, word := range words {
		switch {
		case word == "AND":
		case (word == "OR" || word == "ODER") && len(q.Clauses) > 0 && i+1 < len(words):
			or = true
		case strings.Trim(word, `"`) == "":
		case or:
			last := &q.Clauses[len(q.Clauses)-1]
			*last, or = append(*last, q.term(word, zone)), false
		default:
			q.Clauses = append(q.Clauses, Clause{q.term(word, zone)})
		}
	}

	q.separateFolders()
	return q
}

func cutOperator(word string) (name, value string) {
	name, value, _ = strings.Cut(word, ":")
	return strings.ToLower(name), strings.Trim(value, `"`)
}

// Meant returns the field of a word in [Query.Unclear] whose operator is known but whose value is
// invalid, or else "".
func Meant(word string) Field {
	name, _ := cutOperator(strings.TrimPrefix(word, "-"))
	return operators[name]
}

func (q *Query) term(word string, zone *time.Location) Term {
	t := Term{typed: word}
	if len(word) > 1 {
		word, t.Not = strings.CutPrefix(word, "-")
	}
	if prefixSearch.MatchString(word) { // parts of words match anyway
		word = strings.TrimRight(word, "*")
	}
	if name, value := cutOperator(word); value == "" || groupedValue.MatchString(word) || !t.operator(name, value, zone) {
		if likeOperator.MatchString(word) && !replyPrefix.MatchString(word) {
			q.Unclear = append(q.Unclear, t.typed)
		}
		t.Field, t.Value = Text, strings.Trim(word, `"`)
	}
	return t
}

func (t *Term) operator(name, value string, zone *time.Location) (ok bool) {
	if slices.Contains([]string{"has", "hat", "is", "ist"}, name) {
		t.Field, ok = states[strings.ToLower(value)]
		return ok
	}
	t.Field, ok = operators[name]
	t.Value = value
	switch t.Field {
	case From, To:
		t.me = slices.Contains([]string{"from:me", "to:me", "cc:me", "bcc:me", "von:mir", "an:mich"},
			name+":"+strings.ToLower(value))
	case Before, After:
		if strings.HasSuffix(name, "_than") {
			t.day, ok = parseAge(value, time.Now().In(zone))
		} else {
			t.day, ok = parseDay(value, zone)
		}
		t.Value = t.day.Format(time.DateOnly)
	case Larger, Smaller:
		t.Size, ok = ParseSize(value)
	case Filename:
		t.Value = cmp.Or(strings.Trim(value, "*"), value)
	}
	return ok
}

// ParseSize reads a size such as 500, 20k or 1.5 MB. Units are decimal, as the pages show them.
func ParseSize(text string) (int64, bool) {
	text = strings.NewReplacer(",", ".", " ", "").Replace(strings.ToLower(text))
	found := sizeForm.FindStringSubmatch(text)
	if found == nil {
		return 0, false
	}
	n, err := strconv.ParseFloat(found[1], 64)
	unit := map[string]float64{"": 1, "k": 1e3, "m": 1e6, "g": 1e9}[found[2]]
	return int64(math.Round(n * unit)), err == nil
}

// Empty reports whether nothing is searched for.
func (q Query) Empty() bool { return len(q.Clauses)+len(q.In) == 0 }

// All returns the clauses that choose folders, followed by the others.
func (q Query) All() []Clause { return slices.Concat(q.In, q.Clauses) }

// Without returns the text of the query without one of [Query.All], or without its folders if clause is -1.
func (q Query) Without(clause int) string {
	if clause < 0 {
		q.In = nil
	}

	var words []string
	for i, c := range q.All() {
		var terms []string
		for _, t := range c {
			terms = append(terms, t.typed)
		}
		if i != clause {
			words = append(words, strings.Join(terms, " OR "))
		}
	}
	return strings.Join(words, " ")
}

// splitQuery separates at spaces that are not in quotes.
func splitQuery(text string) []string {
	var out []string
	var b strings.Builder
	quoted := false
	flush := func() {
		if b.Len() > 0 {
			out = append(out, b.String())
		}
		b.Reset()
	}
	for _, r := range text {
		switch {
		case r == '"' || r == '“' || r == '”' || r == '„':
			quoted = !quoted
			b.WriteByte('"')
		case unicode.IsSpace(r) && !quoted:
			flush()
		default:
			b.WriteRune(r)
		}
	}
	flush()
	return out
}

// parseAge parses a number of hours, days, weeks, months or years, such as 2d, and returns the time
// that long before now.
func parseAge(value string, now time.Time) (time.Time, bool) {
	found := ageForm.FindStringSubmatch(strings.ToLower(value))
	if found == nil {
		return time.Time{}, false
	}
	n, err := strconv.Atoi(found[1])
	return map[string]time.Time{
		"h": now.Add(-time.Duration(n) * time.Hour), "d": now.AddDate(0, 0, -n),
		"w": now.AddDate(0, 0, -7*n), "m": now.AddDate(0, -n, 0), "y": now.AddDate(-n, 0, 0),
	}[found[2]], err == nil
}

// parseDay parses a day, a month or a year, and returns its start.
func parseDay(value string, zone *time.Location) (time.Time, bool) {
	for _, layout := range []string{
		"2006-1-2", "2006/1/2", "2.1.2006", "2.1.06", "2006-1", "2006",
	} {
		if day, err := time.ParseInLocation(layout, value, zone); err == nil {
			return day, true
		}
	}
	return time.Time{}, false
}
