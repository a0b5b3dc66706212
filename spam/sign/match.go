package sign

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/publicsuffix"
	"golang.org/x/text/unicode/norm"

	"trivet/spam/threat"
)

// domains is a set of domains that also matches their subdomains.
type domains struct {
	exact    map[string]bool
	national map[string]bool // "amazon" for the entry amazon.*
}

func (d *domains) add(entry string) error {
	name, national := strings.CutSuffix(strings.ToLower(entry), ".*")
	if !isDomain(name) || national && strings.Contains(name, ".") {
		return fmt.Errorf("%q is not a domain such as example.org or example.*", entry)
	}
	if d.exact == nil {
		d.exact, d.national = map[string]bool{}, map[string]bool{}
	}
	if national {
		d.national[name] = true
	} else {
		d.exact[name] = true
	}
	return nil
}

func (d *domains) has(host string) bool {
	for host != "" {
		label, rest, _ := strings.Cut(host, ".")
		if d.exact[host] || d.national[label] && isNational(rest) {
			return true
		}
		host = rest
	}
	return false
}

// isNational reports whether suffix is com or a country's public suffix, such as de or co.uk.
func isNational(suffix string) bool {
	public, icann := publicsuffix.PublicSuffix(suffix)
	top := suffix[strings.LastIndexByte(suffix, '.')+1:]
	return icann && public == suffix && (top == "com" || len(top) == 2)
}

// isDomain reports whether a lower-case name consists of valid DNS labels.
func isDomain(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return false
		}
	}
	return true
}

// phrases holds sequences of words.
type phrases struct {
	byFirst map[string][][]string // by their first word
	// openings is a Bloom filter of the first word of each phrase, together with the second if there
	// is one. It spares nearly all words of a text the lookup in byFirst.
	openings [openingBits / 64]uint64
}

const openingBits = 1 << 14

// sketch returns a cheap hash of a word.
func sketch(word string) uint32 {
	n := len(word)
	return (uint32(word[0]) | uint32(word[n/2])<<8 | uint32(word[n-1])<<16 | uint32(n)<<24) * 0x9e3779b1
}

// openingOf returns the bit in openings for one word or two.
func openingOf(words []string) uint32 {
	hash := sketch(words[0])
	if len(words) > 1 {
		hash = hash*31 + sketch(words[1])
	}
	return hash >> 16 % openingBits
}

// mayOpen reports whether a phrase may begin at the first word of text.
func (p *phrases) mayOpen(text []string) bool {
	one, two := openingOf(text[:1]), openingOf(text)
	return (p.openings[one/64]>>(one%64)|p.openings[two/64]>>(two%64))&1 != 0
}

// hasFirst reports whether a phrase begins with word.
func (p *phrases) hasFirst(word string) bool { return p.byFirst[word] != nil }

func (p *phrases) add(entry string) error {
	phrase := words(entry)
	if len(phrase) == 0 {
		return fmt.Errorf("%q has no words", entry)
	}
	if p.byFirst == nil {
		p.byFirst = map[string][][]string{}
	}
	p.byFirst[phrase[0]] = append(p.byFirst[phrase[0]], phrase)
	bit := openingOf(phrase)
	p.openings[bit/64] |= 1 << (bit % 64)
	return nil
}

// find returns the distinct phrases in texts, in their order.
func (p *phrases) find(texts ...[]string) (found []string) {
	for _, text := range texts {
		for i, word := range text {
			if !p.mayOpen(text[i:]) {
				continue
			}
			for _, phrase := range p.byFirst[word] {
				if !slices.Equal(phrase, text[i:min(len(text), i+len(phrase))]) {
					continue
				}
				if joined := strings.Join(phrase, " "); !slices.Contains(found, joined) {
					found = append(found, joined)
				}
			}
		}
	}
	return found
}

// words splits text into words, ignoring case, accents, styles and invisible characters.
func words(text string) []string {
	var buffer [threat.MaxBodyText]byte
	folded := collapse(fold(buffer[:0], text))
	if len(folded) == 0 {
		return []string{}
	}
	return strings.Split(string(folded), " ")
}

// collapse leaves one space between the words of folded text, in place. It writes every byte and
// overwrites surplus spaces, which needs no jump.
func collapse(text []byte) []byte {
	n, last := 0, byte(' ')
	for _, c := range text {
		text[n] = c
		if c|last != ' ' { // not both are spaces
			n++
		}
		last = c
	}
	return bytes.TrimSuffix(text[:n], []byte(" "))
}

// fold appends the letters and digits of text in their plainest form, and a space for any other
// visible character. Normalisation does not reach across ASCII, so it sees only the runs between.
func fold(folded []byte, text string) []byte {
	for i := 0; i < len(text); {
		for ; i < len(text) && text[i] < utf8.RuneSelf; i++ {
			folded = append(folded, foldedASCII[text[i]])
		}
		start := i
		for i < len(text) && text[i] >= utf8.RuneSelf {
			i++
		}
		folded = appendFolded(folded, text[start:i])
	}
	return folded
}

// appendFolded is like [fold], without its shortcut.
func appendFolded(folded []byte, text string) []byte {
	for _, r := range norm.NFKD.String(strings.ReplaceAll(text, "™", " ")) { // NFKD would turn ™ into TM
		switch {
		case r < utf8.RuneSelf:
			folded = append(folded, foldedASCII[r])
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			folded = utf8.AppendRune(folded, unicode.ToLower(r))
		case !unicode.In(r, unicode.Mn, unicode.Cf):
			folded = append(folded, ' ')
		}
	}
	return folded
}

var foldedASCII = func() (table [utf8.RuneSelf]byte) {
	for r := range rune(utf8.RuneSelf) {
		table[r] = ' '
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			table[r] = byte(unicode.ToLower(r))
		}
	}
	return table
}()

// brand is a well-known name with the domains that may use it.
type brand struct {
	name     string
	ordinary bool // the name is also an ordinary word
	domains  domains
}

type brands struct {
	names   phrases
	byWords map[string]*brand // keyed by the name's words joined without spaces
	domains domains           // of all brands
}

// add parses an entry "Name: domain ...". If the brand exists, the domains are added to it.
func (b *brands) add(entry string) error {
	name, owned, _ := strings.Cut(entry, ":")
	if strings.TrimSpace(owned) == "" {
		return fmt.Errorf("%q is not of the form \"Name: example.org example.net\"", entry)
	}
	name, ordinary := strings.CutSuffix(strings.TrimSpace(name), "?")
	key := strings.Join(words(name), "")
	if b.byWords == nil {
		b.byWords = map[string]*brand{}
	}
	if b.byWords[key] == nil {
		b.byWords[key] = &brand{name: name, ordinary: ordinary}
	}
	for domain := range strings.FieldsSeq(owned) {
		for _, set := range []*domains{&b.byWords[key].domains, &b.domains} {
			if err := set.add(domain); err != nil {
				return err
			}
		}
	}
	return b.names.add(name)
}

// find returns the first brand in text and the words that name it, or nil.
func (b *brands) find(text []string) (*brand, []string) {
	if whole := b.byWords[strings.Join(text, "")]; whole != nil { // also "P a y P a l"
		return whole, text
	}
	found := b.names.find(text)
	if len(found) == 0 {
		return nil, nil
	}
	named := strings.Fields(found[0])
	return b.byWords[strings.Join(named, "")], named
}
