package spam

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"testing"
)

// robot holds reasons that send a message to Junk.
var robot = []Reason{{Name: "sign.tenant", Points: 1.6}, {Name: "sign.hosting", Points: 1.6},
	{Name: "dmarc.fail", Points: 1.5}}

// teachReasons queues n new messages of account 1 that were delivered with the given reasons.
func (f *fakeLedger) teachReasons(n int, unwanted bool, reasons ...Reason) {
	for range n {
		f.teach(1, mail(len(f.bodies), false), unwanted)
		f.lessons[len(f.lessons)-1].Reasons = reasons
	}
}

// judgeReasons returns the verdict on a message with the given reasons.
func judgeReasons(t *testing.T, content Content, account int64, reasons ...Reason) Verdict {
	check := checkFunc(func(*Message) ([]Reason, error) { return reasons, nil })
	f := Filter{Checks: []Check{check}, Content: content}
	return f.Judge(t.Context(), asMessage(mail(9999, false), Recipient{Account: account}))[0]
}

func TestMisleadingReasonsLoseWeight(t *testing.T) {
	l := newFakeLedger()
	c := NewClassifier(l)

	before := judgeReasons(t, c, 1, robot...)
	if before.Action != Junk || len(before.Reasons) != len(robot) {
		t.Fatalf("untrained: %+v, want junk with only the given reasons", before)
	}

	l.teachReasons(4, false, robot...)
	l.learnAll(t)
	if v := judgeReasons(t, c, 1, robot...); v.Action != Accept || v.Reasons[0].Name != nameWeights {
		t.Errorf("after four lessons: %+v", v)
	}

	l.teachReasons(40, false, robot...)
	l.learnAll(t)
	if v := judgeReasons(t, c, 1, robot...); math.Abs(v.Points) > 1e-6 {
		t.Errorf("want the reasons cancelled, and no more: %+v", v)
	}
	if v := judgeReasons(t, c, 2, robot...); math.Abs(before.Points-v.Points-MaxShared) > 1e-6 {
		t.Errorf("want another account's score lower by MaxShared: %+v", v)
	}
}

func TestReliableReasonsGainWeight(t *testing.T) {
	l := newFakeLedger()
	lure := Reason{Name: "sign.lure", Points: 1.6}
	l.teachReasons(50, true, lure)
	l.learnAll(t)

	if got := Weights(l.models[1].Head)[lure.Name]; got != 1.5 {
		t.Errorf("the factor is %g, want 1.5", got)
	}
	if v := judgeReasons(t, NewClassifier(l), 1, lure); v.Points != lure.Points {
		t.Errorf("a weight counts before any ham is known: %+v, want Points %v", v, lure.Points)
	}
}

func TestRaisedWeightsAreBounded(t *testing.T) {
	raised := &Model{Head: Head{Ham: 1000}, weights: weights{"phishing.brand": maxWeight}}
	brand := Reason{Name: "phishing.brand", Points: 6}

	v := judgeReasons(t, contentOf{own: raised, host: &Model{}, Mature: true}, 1, brand)
	if v.Points < 8.9 || v.Action != Junk {
		t.Errorf("want more points, but no rejection: %+v", v)
	}

	v = judgeReasons(t, contentOf{own: &Model{}, host: raised, Shared: 1, Text: "unwanted"}, 1, brand)
	if v.Points != brand.Points+MaxShared {
		t.Errorf("want one bound for the server's classifier and weights: %+v", v)
	}
}

func TestSetPointsStay(t *testing.T) {
	for _, name := range []string{"list.zen.example", "rspamd", "rate", "virus", "attachment.script"} {
		l := newFakeLedger()
		r := Reason{Name: name, Points: 3}
		l.teachReasons(5, false, r)
		l.learnAll(t)
		if v := judgeReasons(t, NewClassifier(l), 1, r); v.Points != r.Points {
			t.Errorf("%s: %+v, want Points %v", name, v, r.Points)
		}
	}
}

func TestWeightsKeepToTheQuota(t *testing.T) {
	l := newFakeLedger()
	l.share[1] = 1
	l.teachReasons(20, false, robot...)
	l.learnAll(t)

	if got := Weights(l.models[Host].Head)["dmarc.fail"]; got != 0.9 {
		t.Errorf("the server's factor is %g after one lesson, want 0.9", got)
	}
}

// A head without weights has the format of earlier releases.
func TestPrivateLessonsWeighForTheirAccountOnly(t *testing.T) {
	l := newFakeLedger()
	l.teachReasons(1, true, robot...)
	l.lessons[0].Private = true
	l.teachReasons(1, true)
	l.learnAll(t)

	if own, host := l.models[1].Head, l.models[Host].Head; Weights(own) == nil || len(host) != headSize {
		t.Errorf("the account has %v, the server %v", Weights(own), Weights(host))
	}
}

func TestWeightsDependOnlyOnEvidence(t *testing.T) {
	batched, single := newFakeLedger(), newFakeLedger()
	results := []Reason{{Name: nameWeights, Points: -2}, {Name: nameClassifier, Points: 1},
		{Name: ReasonAllowed, Points: -5}}
	for i := range 10 {
		batched.teachReasons(1, i%2 == 0, robot...)
		single.teachReasons(1, i%2 == 0, append(results, robot...)...)
		single.learnAll(t)
	}

	batched.learnAll(t)
	if a, b := batched.models[1].Head, single.models[1].Head; !bytes.Equal(a, b) || Weights(a) == nil {
		t.Errorf("%v and %v, want equal, non-empty weights", Weights(a), Weights(b))
	}
}

func TestWeightsFitInAHead(t *testing.T) {
	var m Model
	for i := range 2 * maxWeights {
		m.moveWeight(fmt.Sprintf("sign.%0*d", maxWeightName-len("sign."), i), 0.1)
	}

	if n := len(m.marshalHead()); n > 4096 || len(m.weights) != maxWeights {
		t.Errorf("%d weights in %d bytes", len(m.weights), n)
	}
}

func FuzzReadWeights(f *testing.F) {
	f.Add(weights{"sign.lure": -0.25, "spf.none": 0.5}.appendTo(nil))
	f.Add(weights{"sign.lure": float32(math.NaN())}.appendTo(nil))
	f.Add([]byte{200, 'a'})

	f.Fuzz(func(t *testing.T, b []byte) {
		w, _ := readWeights(b)
		if again, err := readWeights(w.appendTo(nil)); err != nil || !maps.Equal(w, again) {
			t.Errorf("%v became %v: %v, want no change", w, again, err)
		}
	})
}

// BenchmarkReweigh measures what weights add to a delivery, for each recipient.
func BenchmarkReweigh(b *testing.B) {
	m := &Model{}
	for _, r := range robot {
		m.moveWeight(r.Name, -0.5)
	}

	o := Opinion{host: m, own: m}
	for b.Loop() {
		o.reweigh(robot, 0)
	}
}
