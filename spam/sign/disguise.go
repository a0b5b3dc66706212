package sign

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"trivet/spam/threat"
)

// shapes maps the skeleton of a word to the word.
type shapes map[string]string

// minShape is the length of the shortest word whose imitations are recognised.
const minShape = 4

func (s shapes) add(p *phrases) {
	for _, list := range p.byFirst {
		for _, phrase := range list {
			for _, word := range phrase {
				shape := threat.Skeleton(word)
				if len(word) >= minShape && (s[shape] == "" || word < s[shape]) {
					s[shape] = word
				}
			}
		}
	}
}

// imitated returns the word that word looks like but is not, or "".
func (s shapes) imitated(word string) string {
	if like := s[threat.Skeleton(word)]; like != strings.Join(words(word), "") {
		return like
	}
	return ""
}

// oddSpelling matches a word with a capital I, a digit or another script among its Latin letters.
var oddSpelling = regexp.MustCompile(`[a-z]I|[A-Za-z]I[a-z]|[0135][A-Za-z]|[A-Za-z]{5}[01]$|` +
	`[A-Za-z][\p{Cyrillic}\p{Greek}ɑɡ]|[\p{Cyrillic}\p{Greek}ɑɡ][A-Za-z]`)

// mayImitate reports whether r can make a word match oddSpelling. Few words have such a character.
func mayImitate(r rune) bool { return r == 'I' || r <= '9' || r > unicode.MaxASCII }

// unmask returns the words of text, with oddly spelled imitations such as "WaImart" and "C0STC0"
// replaced by the listed word that they imitate. It also returns one such imitation, or "".
func (l *Lists) unmask(text string) (plain []string, imitation string) {
	separates := func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.N, unicode.Mn, unicode.Cf)
	}
	for word := range strings.FieldsFuncSeq(strings.ReplaceAll(text, "™", " "), separates) {
		if strings.ContainsFunc(word, mayImitate) && oddSpelling.MatchString(word) {
			if like := l.listedShapes.imitated(word); like != "" {
				imitation, word = word, like
			}
		}
		plain = append(plain, words(word)...)
	}
	return plain, imitation
}

// withBrandsRestored returns a copy of text in which every word that looks like a brand, such as
// "arnazon", is that brand. Real names can look like one too, so this alone proves nothing.
func (l *Lists) withBrandsRestored(text []string) []string {
	restored := make([]string, len(text))
	for i, word := range text {
		restored[i] = word
		if len(word) > minShape {
			if like := l.brandShapes.imitated(word); like != "" {
				restored[i] = like
			}
		}
	}
	return restored
}

// minBrandLabel is the length of the shortest brand that is recognised in an imitating domain.
const minBrandLabel = 6

// imitatedByDomain returns the brand that a host's registered name looks like, or nil.
func (l *Lists) imitatedByDomain(host string) *brand {
	label, _, _ := strings.Cut(threat.Organization(host), ".")
	parts := strings.Split(label, "-")
	if strings.HasPrefix(label, "xn--") {
		parts = []string{label}
	}
	for _, part := range parts {
		like := l.brandShapes[threat.Skeleton(part)]
		if min(len(like), len(part)) >= minBrandLabel && like != part && !l.brands.domains.has(host) {
			if b := l.brands.byWords[like]; b != nil {
				return b
			}
		}
	}
	return nil
}

// letteredAmount matches a number with the letter O for zeros, such as "1OO".
var letteredAmount = regexp.MustCompile(`(^|[\s$€£])\d{1,3}[,.]?OO`)

func disguisedLetters(m *mail) string {
	switch {
	case isDisguised(m.name) || isDisguised(m.subject):
		return "the sender's name or the subject is disguised with look-alike or invisible letters"
	case m.fromBrand():
		return ""
	case m.imitation != "":
		return fmt.Sprintf("spells %q with look-alike letters", m.imitation)
	case strings.Contains(m.subject, "OO") && letteredAmount.MatchString(m.subject):
		return "the subject has a number with letters in place of zeros"
	}
	hosts := []string{m.domain}
	for _, l := range m.foreign {
		hosts = append(hosts, l.Host)
	}
	for _, host := range hosts {
		if b := m.lists.imitatedByDomain(host); b != nil {
			return fmt.Sprintf("the domain %s is spelled to look like %s", host, b.name)
		}
	}
	return ""
}

// isDisguised reports whether Latin words in text are broken up by Cyrillic or invisible characters
// more than once. A single break may be a typo.
func isDisguised(text string) bool {
	breaks, inWord, odd := 0, false, false
	for _, r := range text {
		switch {
		case r|0x20 >= 'a' && r|0x20 <= 'z':
			if inWord && odd {
				breaks++
			}
			inWord, odd = true, false
		case r == graphemeJoiner, r == 'ɑ', r == 'ɡ',
			r > unicode.MaxLatin1 &&
				unicode.In(r, unicode.Cf, unicode.Cyrillic, unicode.Variation_Selector):
			odd = true
		default:
			inWord, odd = false, false
		}
	}
	return breaks > 1
}

const graphemeJoiner = 0x34f

// styledLetters detects Unicode's mathematical alphabets and small capitals, which evade word filters.
func styledLetters(m *mail) string {
	if strings.ContainsFunc(m.name+m.subject, isStyled) {
		return "the sender's name or the subject is written in mathematical symbols"
	}
	return ""
}

func isStyled(r rune) bool { return r >= 0x1d400 && r <= 0x1d7ff || r >= 'ᴀ' && r <= 'ᴢ' }
