package alerts

import (
	"maps"
	"strings"
	"testing"
	"time"

	"trivet/node/health"
)

func TestWhatIsTold(t *testing.T) {
	seen := map[rune]health.Symptoms{
		'.': {health.Disk: nil},
		'w': {health.Disk: {Status: health.Warn}},
		'f': {health.Disk: {Status: health.Fail}},
		'g': {health.Disk: {Status: health.Fail, Advice: health.Say("see-doctor")}},
		'u': {health.Disk: {Status: health.Fail, Unconfirmed: true, Advice: health.Say("see-cluster")}},
		'o': {health.Disk: {Status: health.Warn, Once: true}},
		'?': {},
	}
	for rounds, want := range map[string]string{
		"ww.ww.ww":         "",
		"wwwwww..www":      "warn",
		"www????":          "warn",
		"wwwfffwwwfff....": "warn fail resolved",
		"fffggfgggggg...":  "fail fail/1 resolved",
		"uuu...":           "fail resolved",
		"uuufffuuu":        "fail fail/1",
		"ooooo...":         "warn",
		"fff...fff":        "fail resolved fail",
	} {
		l, to, told := ledger{}, receiver{name: "ann"}, []string{}
		var running streaks
		for i, r := range rounds {
			now := time.Unix(int64(i), 0)
			symptoms := seen[r]
			running = l.count(symptoms, running)
			l.settle(symptoms, running, now)
			l.tidy(nil, []receiver{to}, now)
			stale := maps.Clone(l)
			if a := l[health.Disk]; a.owed(to) {
				_, state, _ := strings.Cut(a.event(), "/")
				told = append(told, state)
				l.told(health.Disk, a, to)
			}
			l.merge(stale)
		}
		if got := strings.Join(told, " "); got != want {
			t.Errorf("%s: told %q, want %q", rounds, got, want)
		}
	}
}

func TestEndIsOwedIfItCameWhileSending(t *testing.T) {
	sent, to := alert{Finding: &health.Finding{Status: health.Fail}}, receiver{name: "ann"}
	over, _ := sent.after(nil, time.Now())
	l := ledger{health.Disk: over}
	l.told(health.Disk, sent, to)
	if !l[health.Disk].owed(to) {
		t.Error("the end counts as told")
	}
}

func TestMajorityWithdrawsAnUnsentSuspicion(t *testing.T) {
	to := receiver{name: "ann"}
	l := ledger{health.Node: {Finding: &health.Finding{Status: health.Fail, Unconfirmed: true}}}
	if alone, serving := (turn{}).due(l, to), (turn{serving: true}).due(l, to); len(alone) != 1 || len(serving) != 0 {
		t.Errorf("a lone node sends %v and a serving one %v, want only the first to send", alone, serving)
	}

	if over, _ := l[health.Node].after(nil, time.Now()); over.owed(to) {
		t.Error("the end is owed to a receiver that never got the alert")
	}
}

func TestTwoSendersAddUp(t *testing.T) {
	a := alert{Finding: &health.Finding{Status: health.Fail}}
	ann, bob := receiver{name: "ann"}, receiver{name: "bob"}
	one, other := ledger{health.Disk: a}, ledger{health.Disk: a}
	one.told(health.Disk, a, ann)
	other.told(health.Disk, a, bob)

	one.merge(other)
	if got := one[health.Disk]; got.owed(ann) || got.owed(bob) {
		t.Errorf("told %v, want both receivers", got.Told)
	}
}
