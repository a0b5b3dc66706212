package web

import (
	"cmp"
	"context"
	_ "embed"
	"regexp"
	"slices"
	"strings"
)

const (
	maxManualHits  = 30  // sections in a search result
	maxManualWords = 8   // words of a query that are used
	excerptText    = 220 // bytes in an excerpt
)

// manualIndex lists, for sections of the manual, the everyday phrases by which people look for them.
//
//go:embed manual_index.txt
var manualIndex string

// indexedPhrases returns the phrases of manualIndex by the path of their section.
func indexedPhrases() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(manualIndex) {
		section, phrases, _ := strings.Cut(line, ":")
		all[manualPath+"/"+section] = phrases
	}
	return all
}

// manualSection is the text under one heading.
type manualSection struct {
	path        string // with the heading's anchor
	page, title string // titles of the page and of the section
	text        string // without Markdown syntax
}

// manualHit is a section that has all words of a search.
type manualHit struct {
	Path, Page, Title     string
	Before, Match, Behind string // an excerpt around the first of the words
}

var headingLine = regexp.MustCompile(`^(#{1,4}) +(.*)$`)

// plainMarks removes Markdown syntax from searchable text.
var plainMarks = strings.NewReplacer("`", "", "**", "", "|", " ", "](", " (")

// sectionsOf splits a page at its headings.
func sectionsOf(e manualEntry, text string) []manualSection {
	all := []manualSection{{path: e.Path, page: e.Title, title: e.Title}}
	fenced := false
	for line := range strings.Lines(text) {
		fenced = fenced != strings.HasPrefix(line, "```")
		if heading := headingLine.FindStringSubmatch(strings.TrimRight(line, " \r\n")); heading != nil && !fenced {
			title := plainMarks.Replace(heading[2])
			all = append(all, manualSection{path: e.Path + "#" + anchor(heading[2]), page: e.Title, title: title})
			continue
		}
		all[len(all)-1].text += plainMarks.Replace(line)
	}
	return all
}

// search returns the sections that contain all words of the query. Those that the index lists for it
// rank first, and then matches in headings.
func (m *manual) search(asked string) (found []manualHit) {
	words := strings.Fields(strings.ToLower(asked))
	if len(words) == 0 {
		return nil
	}
	words = words[:min(len(words), maxManualWords)]
	query := essence(strings.Join(words, " "))
	type ranked struct {
		manualHit
		score int
	}
	var all []ranked
	for _, s := range m.sections {
		heading, text := strings.ToLower(s.page+" "+s.title), strings.ToLower(s.text)
		score := 0
		for _, word := range words {
			if strings.Contains(heading, word) {
				score += 2
			} else if !strings.Contains(text, word) {
				score = -2 * maxManualWords
			}
		}
		switch fitOf(query, m.phrases[s.path]) {
		case exactFit:
			score = 2*maxManualWords + 1
		case wideFit:
			score = max(score, 2*len(words)-1) // below a heading that has all words
		}
		if score >= 0 {
			all = append(all, ranked{s.hit(words), score})
		}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(b.score, a.score) })
	for _, r := range all[:min(len(all), maxManualHits)] {
		found = append(found, r.manualHit)
	}
	return found
}

// find returns the sections that the index lists for a text, for the search across sections.
func (m *manual) find(_ context.Context, _ *Visit, text string, _ int) (hits []SearchHit, _ error) {
	query := essence(text)
	for _, s := range m.sections {
		if fitOf(query, m.phrases[s.path]) == exactFit {
			hits = append(hits, SearchHit{Title: s.title, Path: s.path})
		}
	}
	return hits, nil
}

// hit returns the section as a search result, with an excerpt.
func (s manualSection) hit(words []string) manualHit {
	h := manualHit{Path: s.path, Page: s.page, Title: s.title}
	at, size, lower := 0, 0, strings.ToLower(s.text)
	for _, word := range words {
		// Lower-casing can change the length of some characters. The manual has none, and at worst
		// the excerpt would be cut in the wrong place.
		if i := strings.Index(lower, word); i >= 0 && i+len(word) <= len(s.text) {
			at, size = i, len(word)
			break
		}
	}
	from, to := max(0, at-excerptText/3), min(len(s.text), at+excerptText)
	// Cut at word boundaries.
	if i := strings.IndexByte(s.text[from:at], ' '); from > 0 && i >= 0 {
		from += i + 1
	}
	if i := strings.LastIndexByte(s.text[at+size:to], ' '); to < len(s.text) && i >= 0 {
		to = at + size + i
	}
	h.Before, h.Match, h.Behind = s.text[from:at], s.text[at:at+size], s.text[at+size:to]
	return h
}
