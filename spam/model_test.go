package spam

import (
	"testing"
)

// TestTokensShareNoSlot fills a bucket, and checks that new tokens evict no frequent one.
func TestTokensShareNoSlot(t *testing.T) {
	m := Model{slots: make([]slot, slots)}
	rng := newRNG(1)
	token := func(tag uint32) uint32 { return (firstWays+7)<<tagBits | tag }
	for tag := range uint32(ways) {
		for range 2 {
			m.count(Features{token(tag)}, tag%2 == 0, 1, rng)
		}
	}

	m.count(Features{token(99)}, true, 1, rng)
	if m.token(token(99)) != nil {
		t.Error("a new token took the place of a known one")
	}

	for tag := range uint32(ways) {
		if s := m.token(token(tag)); s == nil || s.ham+s.spam != 2 || (s.spam == 2) != (tag%2 == 0) {
			t.Errorf("token %d has %+v, want two occurrences under its label", tag, s)
		}
	}

	m.count(Features{token(1)}, false, -1, rng) // now seen once
	m.count(Features{token(99)}, true, 1, rng)
	if s := m.token(token(99)); s == nil || s.spam != 1 || s.ham != 0 || m.token(token(1)) != nil {
		t.Errorf("a new token has %+v", s)
	}
}

// TestTaughtOneAfterTheOther teaches all wanted mail, then all unwanted, as the command for files does.
func TestTaughtOneAfterTheOther(t *testing.T) {
	var m Model
	points := func(n int, unwanted bool) float64 {
		f, err := FeaturesOf(Key{}, []byte(mail(n, unwanted)))
		if err != nil {
			t.Fatal(err)
		}
		return m.points(m.score(f).total)
	}

	for _, unwanted := range []bool{false, true} {
		for i := range 150 {
			f, err := FeaturesOf(Key{}, []byte(mail(2*i, unwanted)))
			if err != nil {
				t.Fatal(err)
			}
			m.learn(f, unwanted, rngFor(f))
		}
	}

	m.settle()
	wrong := 0
	for i := range 50 {
		if points(1000+i, false) > 0 {
			wrong++
		}
		if points(2000+i, true) < 0 {
			wrong++
		}
	}

	if wrong > 5 {
		t.Errorf("%d of 100 wrong, want at most 5", wrong)
	}
}

// TestDoubt checks the estimated label error rate when labels contradict confident scores.
func TestDoubt(t *testing.T) {
	var h Head
	if d := h.doubt(); d > 0.01 {
		t.Errorf("%v before anything was learned, want at most 0.01", d)
	}

	h.HamScores[bin(-6)], h.SpamScores[bin(6)], h.HamScores[bin(6)], h.SpamScores[bin(1)] = 900, 900, 100, 500
	if d := h.doubt(); d < 0.04 || d > 0.06 {
		t.Errorf("%v of 1,900 certain labels, of which 100 say the opposite", d)
	}

	h.HamScores[bin(6)] = 60_000
	if d := h.doubt(); d != maxDoubt {
		t.Errorf("got %v, want %v", d, maxDoubt)
	}
}

// TestCaution checks that neither 4-grams alone nor calibration give a message a high score.
func TestCaution(t *testing.T) {
	m := &Model{Head: Head{Ham: 60, Spam: 10}, slots: make([]slot, slots)}
	m.slots[0].weight = weightUnit
	for i := range m.binPoints {
		m.binPoints[i] = MaxPersonal
	}

	sixPoints := make(Features, 6)
	if points := m.judge(sixPoints); points > 0 {
		t.Errorf("a young model gives %g points, want none", points)
	}

	m.Spam = 2000
	points := m.judge(sixPoints)
	if points < Points(DefaultPolicy().Junk) || points > 6 {
		t.Errorf("an experienced model gives %g points", points)
	}
	if o := opinion(m, m, sixPoints); o.Shared+o.Personal > points+1e-9 {
		t.Errorf("the same lessons count twice: %+v", o)
	}
}
