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
		'?': {},
	}
	for rounds, want := range map[string]string{
		"ww.ww.ww":         "",
		"wwwwww..www":      "warn",
		"www????":          "warn",
		"wwwfffwwwfff....": "warn fail resolved",
		"fffggfgggggg...":  "fail fail/1 resolved",
		"fff...fff":        "fail resolved fail",
	} {
		l, to, told := ledger{}, receiver{name: "ann"}, []string{}
		var running streaks
		for i, r := range rounds {
			now := time.Unix(int64(i), 0)
			running = l.observe(seen[r], running, now)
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
