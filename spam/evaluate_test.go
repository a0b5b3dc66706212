package spam

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

// corpus writes labelled mail, of n messages each.
func corpus(t *testing.T, n int) string {
	t.Helper()
	dir := t.TempDir()
	for _, label := range []string{"ham", "spam"} {
		if err := os.Mkdir(filepath.Join(dir, label), 0o700); err != nil {
			t.Fatal(err)
		}
		for i := range n {
			if err := os.WriteFile(filepath.Join(dir, label, fmt.Sprintf("%03d", i)), []byte(mail(i, label == "spam")), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

func TestCurve(t *testing.T) {
	for _, c := range []struct {
		name   string
		scores []outcome
		above  float64
		recall float64 // at no more than 0.5 of the wanted lost
	}{
		{"all in order", []outcome{{3, true}, {2, true}, {1, false}, {0, false}}, 0, 100},
		{"the other way round", []outcome{{3, false}, {2, false}, {1, true}, {0, true}}, 100, 0},
		{"all the same", []outcome{{1, true}, {1, false}, {1, true}, {1, false}}, 50, 0},
		{"one out of place", []outcome{{4, true}, {3, false}, {2, true}, {1, false}}, 25, 100},
	} {
		above, recall := curve(c.scores, 0.5)
		if math.Abs(above-c.above) > 1e-9 || recall[0] != c.recall {
			t.Errorf("%s: %v above, recall %v, want %v and %v", c.name, above, recall, c.above, c.recall)
		}
	}
}

func TestEvaluate(t *testing.T) {
	dir := corpus(t, 60)
	r, err := Evaluate(t.Context(), Trial{Dir: dir, Shuffle: true, Duplicates: true, Seeds: 2})
	if err != nil {
		t.Fatal(err)
	}
	if r.Ham != 60 || r.Spam != 60 || r.Seeds != 2 || r.Feedback.Messages != 120 || r.Split.Messages != 84 || r.ModelSize != 1<<20 {
		t.Errorf("got %+v, want 60 ham, 60 spam, 2 seeds, 120 and 84 judged, and 1 MiB", r)
	}
	if r.Feedback.Area > 10 || r.Split.Area > 10 || r.Split.RecallHun < 50 {
		t.Errorf("two sorts of mail are not told apart: %+v %+v", r.Feedback, r.Split)
	}

	again, err := Evaluate(t.Context(), Trial{Dir: dir, Shuffle: true, Duplicates: true, Seeds: 2})
	if err != nil || again.Feedback != r.Feedback || again.Split != r.Split {
		t.Errorf("another result of the same: %+v %v", again.Feedback, err)
	}

	n := 0
	for _, s := range r.Calibrated {
		n += s.Messages
	}

	if n != 2*120 {
		t.Errorf("calibration of %d messages", n)
	}

	noisy, err := Evaluate(t.Context(),
		Trial{Dir: dir, Shuffle: true, Duplicates: true, Seeds: 2, Noise: 0.4})
	if err != nil || noisy.Feedback.Area <= r.Feedback.Area {
		t.Errorf("with wrong labels %+v, without %+v, %v", noisy.Feedback, r.Feedback, err)
	}
}

func TestOrder(t *testing.T) {
	dir := corpus(t, 2)
	order := func(text string) ([]Sample, bool, error) {
		if err := os.WriteFile(filepath.Join(dir, "order"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return Samples(dir)
	}

	samples, ordered, err := order("spam/001\nham/000\n./ham/001\n")
	if err != nil || !ordered || fmt.Sprint(samples) != "[{spam/001 true} {ham/000 false} {ham/001 false}]" {
		t.Errorf("%v %v %v, want spam/001, ham/000 and ham/001 in order", samples, ordered, err)
	}
	if _, _, err := order("../ham/000\n"); err == nil || !strings.Contains(err.Error(), "in neither") {
		t.Errorf("outside: %v, want an error with \"in neither\"", err)
	}
	if _, _, err := Samples(filepath.Join(dir, "ham")); err == nil {
		t.Error("a folder without ham and spam")
	}
}

func TestBogofilterBeside(t *testing.T) {
	need.Program(t, "bogofilter")
	r, err := Evaluate(t.Context(), Trial{Dir: corpus(t, 15), Duplicates: true, Bogofilter: true})
	if err != nil || r.BogofilterFeedback == nil || r.BogofilterFeedback.Messages != 30 || r.BogofilterSplit.Messages != 21 {
		t.Errorf("%+v %v, want 30 and 21 judged messages", r.BogofilterFeedback, err)
	}
}

func TestByDateWithoutDuplicates(t *testing.T) {
	trial := Trial{Dir: corpus(t, 0), Seeds: 2}
	offer := ""
	for i := range 200 {
		offer += fmt.Sprint("word", i, " ")
	}

	for path, raw := range map[string]string{
		"ham/a":  "Date: 3 May 2026 10:00 +0000\n\nSee you at noon.",
		"ham/b":  "Date: 1 May 2026 10:00 +0000\n\nThe minutes are attached.",
		"spam/c": "Received: by x; 4 May 2026 10:00 +0000\nDate: 1 May 1990\n\n" + offer + "Bob",
		"spam/d": "Date: 2 May 2026 10:00 +0000\n\n" + offer + "Ann",
	} {
		if err := os.WriteFile(filepath.Join(trial.Dir, path), []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	samples, _, _ := Samples(trial.Dir)
	all, _, err := trial.extractAll(samples)
	byDate(all)

	order := ""
	for _, l := range distinct(all) {
		order += filepath.Base(l.path)
	}

	if err != nil || order != "bda" {
		t.Errorf("order %q, %v, want bda", order, err)
	}

	r, err := Evaluate(t.Context(), trial)
	if err != nil || r.Order != "date" || r.Duplicates != 1 || r.Feedback.Messages != 3 ||
		r.AllShuffled.Messages != 4 {
		t.Errorf("got %+v, %v, want date order, and 1 duplicate among 4", r, err)
	}
}
