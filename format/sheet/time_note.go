package sheet

import (
	"cmp"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

var (
	instantType = lazyregexp.New(`(?i)^timestamp(tz|.* with time zone)`)
	// shownOffset matches a workbook's time of day with the offset from its format.
	shownOffset = lazyregexp.New(`( [\d:.]+)[+-]\d\d:\d\d$`)
	// zonedClock matches Unix seconds, or a time of day with an offset or a zone's name.
	// It decides about a note, never a value.
	zonedClock = lazyregexp.New(`(?i)^\d{9,10}\b|(:\d\d|T\d{4})[.\d]*\s*([AP]M\s*)?([+-]\d|(Z|[a-z]{3}\S*)( \d{4})?\s*$)`)
)

// noteCentury counts a date without a century. It cites the latest, which is the likeliest to be misread.
func (h *hypothesis) noteCentury(v value, cell string, line int) {
	if year, _, _ := strings.Cut(v.text, "-"); year > h.century.Stored {
		h.century = Note{Kind: centuryNote, Line: line, Count: h.century.Count, Shown: cellAt(line, cell).Text, Stored: year}
	}
	h.century.Count++
}

// noteZone counts a date or time if it has no offset.
func (g *guess) noteZone(cell string, line int) {
	mayBeZoned := strings.ContainsAny(cell, ":T") || leadingDigits(cell) > len("20060102")
	if g.isWallClock || !strings.ContainsFunc(cell, isDigit) || mayBeZoned && zonedClock.MatchString(cell) {
		return
	}

	if g.zoneless.Count == 0 {
		g.zoneless = Note{Kind: zoneNote, Column: g.name, Line: line, Shown: cellAt(line, cell).Text, Stored: g.options.Zone}
	}
	g.zoneless.Count++
}

// noteT counts a time of ISO 8601 that has a T, which sorts after the space that results show in its place.
func (g *guess) noteT(cell string, line int) {
	const at = len(time.DateOnly)
	if !g.options.TextTimes || len(cell) <= at || cell[at] != 'T' || !isoTime.MatchString(cell) {
		return
	}

	if g.withT.Count == 0 {
		g.withT = Note{Kind: isoTimeNote, Column: g.name, Line: line, Shown: cellAt(line, cell).Text}
	}
	g.withT.Count++
}

// timeNotes returns the notes about the centuries and zones that the cells of c leave open, and about a T.
func (g *guess) timeNotes(c Column) (all []Note) {
	h := g.left[0]
	mayBeChosen := !h.version // the console's review offers the date
	if n := h.century; n.Count > 0 && (c.Reading != Text || g.target == timeTarget || mayBeChosen) {
		n.Column = g.name
		all = append(all, n)
	}

	if g.zoneless.Count > 0 && instantType.MatchString(cmp.Or(g.declared, c.Type)) {
		all = append(all, g.zoneless)
	}
	if g.withT.Count > 0 && c.Reading != Text {
		all = append(all, g.withT)
	}
	return all
}
