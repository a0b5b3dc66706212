package calendar

import (
	"fmt"
	"slices"
	"time"
)

// Limits of the classes in calendar-grid.css. Entries beyond them are counted, with a link to the
// list view.
const (
	maxRows    = 4 // most rows of event bars
	maxColumns = 7 // most events side by side
	precision  = 5 * time.Minute
	minHeight  = 30 * time.Minute // enough for one line of text
)

// cell is one day of a view.
type cell struct {
	Date                   time.Time
	ISO                    string
	Today, Outside, Chosen bool
	Bars, Boxes            []piece // bars that start on this day; boxes in its hour grid
	More                   int     // entries that do not fit
}

// piece is the part of an entry that is drawn in one place.
type piece struct {
	Entry        *entry
	Class        string
	Begins, Ends bool // whether the entry begins or ends in this piece
}

// listDaily returns the days that have entries, and whether the list is complete.
func listDaily(days []cell, entries []*entry) (listed []cell, whole bool) {
	count := 0
	for _, c := range days {
		if count > maxEntries {
			return listed, false
		}
		for _, e := range entries {
			if e.touches(c.Date) {
				c.Bars = append(c.Bars, c.pieceOf(e, ""))
			}
		}
		count += len(c.Bars)
		if len(c.Bars) > 0 {
			listed = append(listed, c)
		}
	}
	return listed, true
}

func (c *cell) pieceOf(e *entry, class string) piece {
	return piece{e, class, e.firstDay().Equal(c.Date), e.lastDay().Equal(c.Date)}
}

// stackBars puts each entry, in start order, into the topmost free row.
func stackBars(days []cell, entries []*entry) {
	var freeFrom [maxRows]int
	for _, e := range entries {
		begins := int(e.firstDay().Sub(days[0].Date) / day)
		ends := int(e.lastDay().Sub(days[0].Date) / day)
		first, last := max(begins, 0), min(ends, len(days)-1)
		row := slices.IndexFunc(freeFrom[:], func(free int) bool { return free <= first })
		if row < 0 || first > last {
			for i := first; i <= last; i++ {
				days[i].More++
			}
			continue
		}
		freeFrom[row] = last + 1
		class := fmt.Sprintf("across row-%d span-%d", row, last-first+1)
		if !e.Long() && begins == ends {
			class += " brief"
		}
		days[first].Bars = append(days[first].Bars, piece{e, class, begins == first, ends == last})
	}
}

// box is an entry's position in a day's hour grid.
type box struct {
	entry    *entry
	from, to time.Duration
	column   int
}

// placeBoxes puts entries that overlap side by side, each into the first column that is free.
func (c *cell) placeBoxes(entries []*entry) {
	var cluster []box
	var freeFrom []time.Duration // time from which each column is free
	for _, e := range entries {
		if !e.touches(c.Date) {
			continue
		}
		from := min(max(e.Start.Sub(c.Date), 0), day-minHeight).Truncate(precision)
		to := min(max(e.End.Sub(c.Date), from+minHeight), day).Truncate(precision)
		if len(cluster) > 0 && slices.Max(freeFrom) <= from {
			c.addCluster(cluster, len(freeFrom))
			cluster, freeFrom = nil, nil
		}
		column := slices.IndexFunc(freeFrom, func(free time.Duration) bool { return free <= from })
		if column < 0 && len(freeFrom) == maxColumns {
			c.More++
			continue
		}
		if column < 0 {
			column, freeFrom = len(freeFrom), append(freeFrom, 0)
		}
		cluster, freeFrom[column] = append(cluster, box{e, from, to, column}), to
	}
	c.addCluster(cluster, len(freeFrom))
}

// addCluster adds a group of overlapping boxes, widening each up to its next neighbour.
func (c *cell) addCluster(cluster []box, columns int) {
	for _, b := range cluster {
		limit := columns
		for _, other := range cluster {
			if other.column > b.column && other.from < b.to && b.from < other.to {
				limit = min(limit, other.column)
			}
		}
		c.Boxes = append(c.Boxes, c.pieceOf(b.entry, fmt.Sprintf("box %s %s col-%d span-%d of-%d",
			timeClass("from", b.from), timeClass("to", b.to), b.column, limit-b.column, columns)))
	}
}

func timeClass(edge string, t time.Duration) string {
	minutes := int(t.Truncate(precision).Minutes())
	return fmt.Sprintf("%s-h%d %[1]s-m%[3]d", edge, minutes/60, minutes%60)
}
