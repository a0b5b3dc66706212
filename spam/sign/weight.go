package sign

import (
	_ "embed"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"trivet/spam"
)

//go:embed counts.txt
var counts string

const (
	// shrinkage compensates for signs being correlated, and for the ham corpora being small.
	shrinkage = 0.6
	// A sign of deceit can send a message to Junk alone. Other signs need further evidence.
	maxDeceit       = 3
	maxCircumstance = 1.6
	// The weights of signs that are too rare in the corpora to measure.
	leastDeceit = 2.1
	leastWeight = 0.5
)

// spamColumns is the number of columns of counts.txt that are for spam. The others are for ham.
const spamColumns = 2

// weight returns the shrunk log-likelihood ratio of a sign, between the corpora of spam and of ham
// in which it is most frequent. One is added to its count in the largest corpus of ham, so that an
// unseen sign is not taken as certain.
func weight(matches, sizes []float64) float64 {
	rates := make([]float64, len(sizes))
	for i, size := range sizes {
		rates[i] = matches[i] / size
		if i >= spamColumns && size == slices.Max(sizes[spamColumns:]) {
			rates[i] += 1 / size
		}
	}
	ratio := slices.Max(rates[:spamColumns]) / slices.Max(rates[spamColumns:])
	return max(leastWeight, shrinkage*math.Log(ratio))
}

// weights returns the points of each sign, by name.
var weights = sync.OnceValue(func() map[string]float64 {
	points := map[string]float64{}
	var sizes []float64
	for _, line := range lines(counts) {
		switch name, matches := readRow(line); {
		case name == "messages":
			sizes = matches
		case strings.HasPrefix(name, "phishing."):
			points[name] = min(maxDeceit, max(leastDeceit, weight(matches, sizes)))
		default:
			points[name] = min(maxCircumstance, weight(matches, sizes))
		}
	}
	return points
})

// readRow parses a line of counts.txt.
func readRow(line string) (name string, numbers []float64) {
	fields := strings.Fields(line)
	for _, field := range fields[1:] {
		n, err := strconv.ParseFloat(field, 64)
		if err != nil {
			panic(err) // the file is part of the binary
		}
		numbers = append(numbers, n)
	}
	return fields[0], numbers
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
