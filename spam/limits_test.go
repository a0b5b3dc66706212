package spam

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// TestLimitsOfFeatures checks that a change just within each limit alters the features, and one beyond it
// does not.
func TestLimitsOfFeatures(t *testing.T) {
	const unseen = "X-Fill: " // of a field whose value has no words
	fill := unseen + strings.Repeat("%", maxRaw) + "\r\n"
	words := func(n int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, "word%d ", i)
		}
		return b.String()
	}

	html := fill + "Content-Type: text/html\r\n\r\n<!--" + strings.Repeat("%", maxRaw) + "-->"
	parts := func(n int) string {
		return fill + "Content-Type: multipart/mixed; boundary=b\r\n\r\n" + strings.Repeat("%", maxRaw) + "\r\n" + strings.Repeat("--b\r\nContent-Type: image/png\r\n\r\n\r\n", n-2) + "--b\r\nContent-Type: image/"
	}

	fields := strings.Repeat("X-F: wwwwwwwww\r\n", maxHeader/16+1)
	for name, limit := range map[string]struct {
		most int
		mail func(n int) (before, behind string) // of a place that is the n-th
	}{
		"octets of the header":      {maxHeader, func(n int) (string, string) { return ("A: b\r\n" + fields)[:n-1], "w\r\n\r\n" }},
		"octets of the header, raw": {maxRaw, func(n int) (string, string) { return unseen + strings.Repeat("%", n-1-len(unseen)), "%%%\r\n\r\n" }},
		"octets of the body, raw": {maxRaw, func(n int) (string, string) {
			return "Content-Type: image/png\r\n\r\n" + strings.Repeat("%", n-1), "%%%"
		}},
		"octets of text": {maxDecodedText, func(n int) (string, string) { return "\r\n" + strings.Repeat("%", n-1), "%%%" }},
		"octets of a part": {maxEncoded, func(n int) (string, string) {
			return "Content-Type: text/html\r\n\r\n" + strings.Repeat("<i></i>", (n-4)/7) + strings.Repeat("%", 3+(n-4)%7), ""
		}},
		"parts":             {maxParts, func(n int) (string, string) { return parts(n), "\r\n\r\n\r\n--b--\r\n" }},
		"tokens of a field": {maxTokens, func(n int) (string, string) { return fill + "Subject: " + words(n-1), "word\r\n\r\n" }},
		"links": {maxURLs, func(n int) (string, string) {
			return html + strings.Repeat(`<a href="http://a.example">`, n-1) + `<a href="http://`, `.example">`
		}},
		"octets of a word":            {maxToken, func(n int) (string, string) { return fill + "Subject: " + strings.Repeat("w", n-1), "\r\n\r\n" }},
		"octets of a word, the least": {-minToken, func(n int) (string, string) { return fill + "Subject: " + strings.Repeat("w", -n-1), "\r\n\r\n" }},
	} {
		for over := range 2 {
			before, behind := limit.mail(limit.most + over)
			features := func(place string) Features {
				f, err := FeaturesOf(Key{}, []byte(before+place+behind))
				if err != nil {
					t.Fatal(err)
				}
				return f
			}

			if same := slices.Equal(features("q"), features("z")); same != (over > 0) {
				t.Errorf("%s: the %dth counts: %v", name, limit.most+over, !same)
			}
		}
	}
}

// However many features there are, no more are taken, and none twice.
func TestFeaturesAreBounded(t *testing.T) {
	x := extractors.New().(*extractor)
	for range 2 {
		for i := range uint64(MaxFeatures - 1) {
			x.add(i)
		}
	}

	if x.n != MaxFeatures-1 {
		t.Fatalf("%d features of %d", x.n, MaxFeatures-1)
	}

	x.multiply = golden
	x.grams(kindText, []byte("two grams"))
	x.add(math.MaxUint64)

	if x.n != MaxFeatures {
		t.Errorf("%d features, want %v", x.n, MaxFeatures)
	}

	x.take(nil)
	if x.n != 0 {
		t.Error("it is not cleared")
	}

	x.add(1)
	if f := x.take(nil); len(f) != 1 {
		t.Errorf("what was seen before is taken for known: %v, want length 1", f)
	}
}

// TestLimitsOfOpinions checks that an account's model gives at most MaxPersonal points, and is mature only
// after enough ham and spam.
func TestLimitsOfOpinions(t *testing.T) {
	m := &Model{Head: Head{Ham: MatureLessons, Spam: MatureLessons}, slots: make([]slot, slots)}
	for i := range m.binPoints {
		m.binPoints[i] = 15
	}

	m.slots[0].weight = weightUnit
	if o := opinion(&Model{}, m, make(Features, 100)); o.Personal != MaxPersonal || !o.Mature {
		t.Errorf("got %+v, want MaxPersonal points from a mature model", o)
	}

	m.Ham--
	if o := opinion(m, m, nil); o.Mature || o.Shared > MaxShared {
		t.Errorf("one message less: %+v", o)
	}
}
