package textsearch

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// headlineOptions are the options of ts_headline.
type headlineOptions struct {
	start, stop, delimiter                      string
	maxWords, minWords, shortWord, maxFragments int
	all                                         bool
}

var optionSyntax = regexp.MustCompile(`^[\s,]*(\w+)\s*=\s*("(?:[^"]|"")*"|'(?:[^']|'')*'|[^\s,]+)[\s,]*`)

func parseOptions(text string) headlineOptions {
	o := headlineOptions{"<b>", "</b>", " ... ", 35, 15, 3, 0, false}
	for text = strings.TrimSpace(text); text != ""; {
		found := optionSyntax.FindStringSubmatch(text)
		if found == nil {
			fail("42601", "invalid parameter list format: %.100q", text)
		}
		value := found[2]
		if quote := value[:1]; len(value) > 1 && (quote == `"` || quote == "'") {
			value = strings.ReplaceAll(value[1:len(value)-1], quote+quote, quote)
		}
		o.set(strings.ToLower(found[1]), value)
		text = text[len(found[0]):]
	}
	if !o.all && (o.minWords <= 0 || o.minWords >= o.maxWords || o.shortWord < 0 || o.maxFragments < 0) {
		fail("22023", "MinWords must be positive and less than MaxWords, and no number negative")
	}
	return o
}

func (o *headlineOptions) set(name, value string) {
	texts := map[string]*string{"startsel": &o.start, "stopsel": &o.stop,
		"fragmentdelimiter": &o.delimiter}
	numbers := map[string]*int{"maxwords": &o.maxWords, "minwords": &o.minWords,
		"shortword": &o.shortWord, "maxfragments": &o.maxFragments}
	switch n, err := strconv.ParseInt(value, 10, 24); {
	case name == "highlightall":
		o.all = slices.Contains([]string{"1", "on", "true", "t", "y", "yes"}, strings.ToLower(value))
	case texts[name] != nil:
		*texts[name] = value
	case numbers[name] == nil:
		fail("22023", "unrecognized headline parameter: %.60q", name)
	case err != nil:
		fail("22P02", "invalid number for %s: %.60q", name, value)
	default:
		*numbers[name] = int(n)
	}
}

// headline chooses the passages of a text to show.
type headline struct {
	headlineOptions
	query  *Query
	pieces []piece
	hits   []hit
	work   budget
}

type piece struct {
	token
	found, shown bool
}

// isWord reports whether a piece counts towards the length of a passage.
func (p piece) isWord() bool { return p.kind > tag && !p.hasParts() }

func (t token) hasParts() bool { return t.kind == compound || t.kind == mixed || t.kind == url }

// passage is a run of pieces, including the last.
type passage struct{ first, last, words, found int }

// MaxHeadline limits the text of [Config.Headline] and its result, in bytes.
const MaxHeadline = 4 << 20

// Headline returns the passages of a text that best match a query, with its words marked, as
// ts_headline does.
func (c *Config) Headline(text string, q *Query, options string) string {
	checkHeadlineSize(len(text))
	h := &headline{headlineOptions: parseOptions(options), query: q}
	at := 0
	for t := range tokens(text) {
		lexeme, counts := c.lexeme(t)
		if counts {
			at++
		}
		found := lexeme != "" && !q.walk(func(o *Query) bool { return !o.covers(lexeme) })
		h.work.spend(q.Nodes())
		if found {
			h.hits = append(h.hits, hit{place(at, 0), lexeme, len(h.pieces)})
		}
		if len(t.text) <= maxLexeme {
			h.pieces = append(h.pieces, piece{token: t, found: found})
		}
	}
	for o := range q.operands() { // a text has no weights
		o.weights = 0
	}
	switch {
	case h.maxFragments > 0:
		h.showFragments()
	case h.all:
		h.show(passage{last: len(h.pieces) - 1})
	default:
		h.showBest()
	}
	return h.String()
}

func checkHeadlineSize(bytes int) {
	if bytes > MaxHeadline {
		fail("54000", "ts_headline takes and returns at most %d MiB", MaxHeadline>>20)
	}
}

func (h *headline) String() string {
	var out strings.Builder
	for i, p := range h.pieces {
		if p.shown && out.Len() > 0 && !h.pieces[i-1].shown {
			out.WriteString(h.delimiter)
		}
		switch {
		case !p.shown || p.hasParts():
		case p.kind == tag && !h.all:
			out.WriteByte(' ')
		case p.found:
			out.WriteString(h.start + p.text + h.stop)
		default:
			out.WriteString(p.text)
		}
		checkHeadlineSize(out.Len())
	}
	return out.String()
}

func (h *headline) show(p passage) {
	for i := p.first; i <= p.last; i++ {
		h.pieces[i].shown = true
	}
}

// count adds piece i to the numbers of a passage, or with a sign of -1 subtracts it.
func (h *headline) count(p *passage, i, sign int) {
	h.work.spend(1)
	if h.pieces[i].isWord() {
		p.words += sign
	}
	if h.pieces[i].found {
		p.found += sign
	}
}

// isPoorEnd reports whether a passage should not begin or end with piece i.
func (h *headline) isPoorEnd(i int) bool {
	p := h.pieces[i]
	return !p.found &&
		(!p.isWord() || p.kind == markup || p.kind == number || len(p.text) <= h.shortWord)
}

// covers yields for each hit the shortest passage from it on that matches the query, if any.
func (h *headline) covers() iter.Seq[passage] {
	longest := max(10*h.maxWords, 100) * max(h.maxFragments, 1)
	return func(yield func(passage) bool) {
		for from, first := range h.hits {
			for to := from; to < len(h.hits) && h.hits[to].index-first.index < longest; to++ {
				if satisfy(h.hits[from:to+1], h.query, &h.work) {
					if !yield(passage{first: first.index, last: h.hits[to].index}) {
						return
					}
					break
				}
			}
		}
	}
}

// take returns the pieces from first on, up to last or to a number of words.
func (h *headline) take(first, last, words int) passage {
	p := passage{first: first, last: first - 1}
	for p.last < last && p.words < words {
		p.last++
		h.count(&p, p.last, 1)
	}
	return p
}

// showBest shows one passage: if possible a whole cover, with many hits and a good end.
func (h *headline) showBest() {
	best, bestScore := h.take(0, len(h.pieces)-1, h.minWords), []int(nil)
	for cover := range h.covers() {
		p := h.take(cover.first, cover.last, h.maxWords)
		if p.words < h.maxWords {
			p = h.lengthened(p)
		} else {
			p = h.shortened(p, min(p.last+1, cover.last))
		}
		score := []int{0, p.found, 0}
		if p.last >= cover.last {
			score[0] = 1
		}
		if !h.isPoorEnd(p.last) {
			score[2] = 1
		}
		if slices.Compare(score, bestScore) > 0 {
			best, bestScore = p, score
		}
	}
	h.show(best)
}

// lengthened extends a passage to MinWords and a good end, backwards if the text ends first.
func (h *headline) lengthened(p passage) passage {
	done := func(end int) bool {
		return p.words >= h.maxWords || p.words >= h.minWords && !h.isPoorEnd(end)
	}
	for !done(p.last) && p.last+1 < len(h.pieces) {
		p.last++
		h.count(&p, p.last, 1)
	}
	for more := p.words < h.minWords; more && p.first > 0; more = !done(p.first) {
		p.first--
		h.count(&p, p.first, 1)
	}
	return p
}

// shortened drops the poor ends from piece i backwards, down to MinWords.
func (h *headline) shortened(p passage, i int) passage {
	for ; p.words > h.minWords && h.isPoorEnd(i); i-- {
		h.count(&p, i, -1)
		p.last = i - 1
	}
	return p
}

// showFragments shows the passages with the most hits in the fewest words.
func (h *headline) showFragments() {
	var fragments []passage
	for cover := range h.covers() {
		for first := cover.first; first <= cover.last; {
			p := h.fragment(first, cover.last)
			fragments, first = append(fragments, p), p.last+1
			h.work.spend(256)
		}
	}
	if fragments == nil {
		h.show(h.take(0, len(h.pieces)-1, h.minWords))
	}
	slices.SortStableFunc(fragments, func(x, y passage) int {
		return cmp.Or(y.found-x.found, x.words-y.words)
	})
	for range h.maxFragments {
		h.work.spend(len(fragments))
		if len(fragments) == 0 {
			break
		}
		p := h.stretched(fragments[0])
		h.show(p)
		fragments = slices.DeleteFunc(fragments, func(f passage) bool {
			return f.first <= p.last && f.last >= p.first
		})
	}
}

// fragment returns the first part of a cover that begins and ends with a hit, and fits MaxWords.
func (h *headline) fragment(first, last int) passage {
	for !h.pieces[first].found {
		first++
	}
	p := h.take(first, last, max(h.maxWords, 1))
	if p.last+1 >= last {
		p.last = last
		return p
	}
	for p.last++; !h.pieces[p.last].found; p.last-- {
		h.count(&p, p.last, -1)
	}
	return p
}

// stretched adds the words around a fragment, up to MaxWords.
func (h *headline) stretched(core passage) passage {
	p := core
	half := p.words + (h.maxWords-p.words)/2
	for p.first > 0 && p.words < half && !h.pieces[p.first-1].shown {
		p.first--
		h.count(&p, p.first, 1)
	}
	for ; p.first < core.first && h.isPoorEnd(p.first); p.first++ {
		h.count(&p, p.first, -1)
	}
	for p.last+1 < len(h.pieces) && p.words < h.maxWords && !h.pieces[p.last+1].shown {
		p.last++
		h.count(&p, p.last, 1)
	}
	for p.last > core.last && h.isPoorEnd(p.last) {
		p.last--
	}
	return p
}
