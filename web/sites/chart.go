package sites

import (
	"time"

	"trivet/hosting/sitelog"
)

// chart is a bar chart of one day's counts, in an SVG viewBox of Width by Top.
type chart struct {
	Name       string
	Total, Top int64
	Width      int
	Bars       []bar
}

type bar struct {
	X     int
	Count int64
	Time  time.Time
}

// Half returns the value of the middle grid line.
func (c chart) Half() int64 { return c.Top / 2 }

func charts(counts []sitelog.Count, now time.Time) []chart {
	all := []chart{{Name: "requests"}, {Name: "refused"}, {Name: "errors"}}
	for i := range all {
		c := &all[i]
		c.Width, c.Top = sitelog.Steps, 2
		for _, count := range counts {
			n := [...]int64{count.Requests, count.Refused, count.Errors}[i]
			if age := int(now.Sub(count.Time) / sitelog.Step); age >= 0 && age < c.Width {
				c.Total, c.Top = c.Total+n, max(c.Top, n+n%2)
				c.Bars = append(c.Bars, bar{c.Width - 1 - age, n, count.Time})
			}
		}
	}
	return all
}
