package sign

import (
	"cmp"
	_ "embed"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"trivet/spam"
)

//go:embed counts.txt
var counts string

const (
	// shrinkage compensates for signs being correlated, and for the ham corpus being mostly old.
	shrinkage = 0.6
	// A sign of deceit can send a message to Junk alone. Other signs need further evidence.
	maxDeceit       = 3
	maxCircumstance = 1.6
	// leastWeight is the weight of a sign that is too rare in the corpora to measure.
	leastWeight = 0.5
)

// count is the number of messages in each corpus that match a sign.
type count struct{ phishing, oldHam, recentHam float64 }

// weight returns the shrunk log-likelihood ratio of a sign, against the ham corpus in which it is
// more frequent. One is added to the phishing and old ham counts, so that an unseen sign is not
// taken as certain.
func (c count) weight(of count) float64 {
	good := max((c.oldHam+1)/of.oldHam, c.recentHam/of.recentHam)
	return max(leastWeight, shrinkage*math.Log((c.phishing+1)/of.phishing/good))
}

// weights returns the points of each sign, by name.
var weights = sync.OnceValue(func() map[string]float64 {
	points := map[string]float64{}
	var all count
	for _, line := range lines(counts) {
		var name string
		var c count
		if _, err := fmt.Sscan(line, &name, &c.phishing, &c.oldHam, &c.recentHam); err != nil {
			panic(err) // the file is part of the binary
		}
		switch {
		case name == "messages":
			all = c
		case strings.HasPrefix(name, "phishing."):
			points[name] = min(maxDeceit, c.weight(all))
		default:
			points[name] = min(maxCircumstance, c.weight(all))
		}
	}
	return points
})

// discount lets only the strongest reason of a group count in full.
func discount(group []spam.Reason) {
	slices.SortStableFunc(group, func(a, b spam.Reason) int {
		return cmp.Compare(b.Points, a.Points)
	})
	for i := 1; i < len(group); i++ {
		group[i].Points *= lesser
	}
}

// bound scales reasons down so that their sum is at most [MaxPoints].
func bound(reasons []spam.Reason) {
	sum := 0.0
	for _, r := range reasons {
		sum += r.Points
	}
	for i := range reasons {
		reasons[i].Points *= MaxPoints / max(sum, MaxPoints)
	}
}
