package emails

import (
	"cmp"
	"strings"

	"trivet/internal/mail/mailindex"
)

// spellings maps keywords in lower case, as JMAP has them, to the case in which IMAP shows them. The
// case matters for labels: "B&APw-ro" is "Büro" in modified UTF-7, and "b&apw-ro" is not.
type spellings struct{ sortedMap[string, string] }

func newSpellings() spellings { return spellings{newSortedMap[string, string]()} }

// learn records the first spelling of each of some keywords, which are separated by spaces.
func (s *spellings) learn(keywords string) {
	for k := range strings.FieldsSeq(keywords) {
		lower := strings.ToLower(k)
		if _, known := s.Get(lower); !known && lower != k && ValidKeyword(k) {
			s.Set(lower, k)
		}
	}
}

// of returns the spelling of a keyword in lower case, or "".
func (s *spellings) of(keyword string) string {
	spelled, _ := s.Get(keyword)
	return spelled
}

// Spellings returns the keywords of an email that are no flags, as IMAP shows them.
func (v *View) Spellings(e *Email) (keywords []string) {
	for k := range strings.FieldsSeq(e.others) {
		keywords = append(keywords, cmp.Or(v.spellings.of(k), k))
	}
	return keywords
}

// Spell gives the case for keywords that no email of the view has had. The first spelling counts.
func (ed *Editor) Spell(keywords ...string) { ed.spellings.learn(strings.Join(keywords, " ")) }

// respell restores the case of the keywords in a plan.
func (ed *Editor) respell(plan *mailindex.Edit) {
	restore := func(list *string) {
		keywords := strings.Fields(*list)
		for i, k := range keywords {
			keywords[i] = cmp.Or(ed.View.spellings.of(k), ed.spellings.of(k), k)
		}
		*list = strings.Join(keywords, " ")
	}
	for i := range plan.Messages {
		restore(&plan.Messages[i].Action.Keywords)
	}
	if plan.Append != nil {
		restore(&plan.Append.Keywords)
	}
}
