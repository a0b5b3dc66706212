package spam

import (
	"fmt"
	"testing"

	"trivet/internal/testkit/need"
)

// BenchmarkFewLessons prints what a model does after few lessons. At every 400th message of the
// labelled mail in TRIVET_CORPUS, by date, a new one learns and then judges the next 200.
func BenchmarkFewLessons(b *testing.B) {
	trial := Trial{Dir: need.Variable(b, "TRIVET_CORPUS", "set it to a folder with ham/ and spam/")}
	samples, _, err := Samples(trial.Dir)
	if err != nil {
		b.Fatal(err)
	}

	all, _, err := trial.extractAll(samples)
	if err != nil {
		b.Fatal(err)
	}

	byDate(all)
	all = distinct(all)
	junk := Points(DefaultPolicy().Junk)
	for _, taught := range [][2]uint32{{3, 60}, {10, 10}, {10, 60}, {20, 60}, {48, 60}} {
		var own, other tally
		for at := 0; at < len(all); at += 400 {
			m, rest := learnFirst(all[at:], taught[0], taught[1])
			for _, l := range rest[:min(len(rest), 200)] {
				o := opinion(&m, &m, l.features) // the host's model has had the same lessons
				own.add(l.unwanted, o.Personal+o.Shared >= max(junk, o.Floor))
				other.add(l.unwanted, opinion(&m, &Model{}, l.features).Shared >= 1)
			}
		}

		fmt.Printf("%d spam, %d ham: in Junk %v; a point in other accounts %v\n",
			taught[0], taught[1], own, other)
	}
}

// tally counts hits among spam and among ham.
type tally struct{ spam, ham struct{ hits, all float64 } }

func (t *tally) add(unwanted, hit bool) {
	of := &t.ham
	if unwanted {
		of = &t.spam
	}

	of.all++
	if hit {
		of.hits++
	}
}

func (t tally) String() string {
	return fmt.Sprintf("%.0f %% (ham %.1f %%)", 100*t.spam.hits/t.spam.all,
		100*t.ham.hits/t.ham.all)
}

func learnFirst(all []example, spam, ham uint32) (m Model, rest []example) {
	for ; len(all) > 0 && (m.Spam < spam || m.Ham < ham); all = all[1:] {
		if l := all[0]; l.unwanted && m.Spam < spam || !l.unwanted && m.Ham < ham {
			m.learn(l.features, l.unwanted, rngFor(l.features))
		}
	}

	m.settle()
	return m, all
}
