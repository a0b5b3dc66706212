package spamreplay

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/spam"
)

// Made-up mail, formatted with a date and a number. An untrained filter misjudges the robot and the offer.
const (
	robot = `Authentication-Results: mx.here.example; spf=pass smtp.mailfrom=b@bounces.example; dmarc=fail (p=none)
Received: from out.bounces.example (out.bounces.example [192.0.2.7]) by mx.here.example; %s
From: bot@builds.appspotmail.com

Build %d has failed, see the log at https://storage.googleapis.com/log
`
	offer = `Received: from mx.seller.example (mx.seller.example [198.51.100.7]) by mx.here.example; %s
From: a@seller%d.example

Splendid drones, chairs, clocks and backpacks ship from our warehouse to your door this week
`
	quarantined = `Authentication-Results: mx.here.example; dmarc=fail (p=quarantine)
Date: %s
From: jo@strict.example

Note %d
`
)

// labelledMail writes a quarantined message, and then n robots and n offers in turns.
func labelledMail(t *testing.T, n int) string {
	dir := t.TempDir()
	serial := 0
	write := func(label, format string) {
		serial++
		date := time.Date(2026, 5, 1, serial, 0, 0, 0, time.UTC).Format(time.RFC1123Z)
		if err := os.MkdirAll(filepath.Join(dir, label), 0o700); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, label, fmt.Sprint(999-serial))
		if err := os.WriteFile(path, fmt.Appendf(nil, format, date, serial), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("ham", quarantined)
	for range n {
		write("ham", robot)
		write("spam", offer)
	}
	return dir
}

func TestReplay(t *testing.T) {
	need.FullRun(t)

	r, err := Run(t.Context(), Trial{Dir: labelledMail(t, 40)})
	if err != nil {
		t.Fatal(err)
	}
	if want := (Accuracy{Ham: 40, Spam: 40, Demanded: 1, Lost: 40}); r.Untrained != want {
		t.Errorf("untrained: %+v", r.Untrained)
	}
	if got := r.Reasons["dmarc.fail"]; got != (ReasonCount{Ham: 41}) {
		t.Errorf("dmarc.fail: %+v", got)
	}
	for name, got := range map[string]Accuracy{"trained": r.Trained, "imported": r.Imported, "used": r.Used} {
		if got.Ham != 20 || got.Spam != 21 || got.Lost != 0 || got.Caught == 0 || got.Best != 21 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestBaselines(t *testing.T) {
	need.Program(t, "bogofilter")
	rspamd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, _ := io.ReadAll(r.Body)
		score := 5 + oneIf(bytes.Contains(raw, []byte("drones")) && r.Header.Get("IP") == "198.51.100.7")
		fmt.Fprintf(w, `{"action": "any", "score": %d, "required_score": 15}`, score)
	}))
	defer rspamd.Close()
	trial := Trial{Dir: labelledMail(t, 4), Bogofilter: true, Rspamd: rspamd.URL}
	r, err := Run(t.Context(), trial)
	if err != nil {
		t.Fatal(err)
	}
	if *r.Rspamd != (Accuracy{Ham: 4, Spam: 4, Demanded: 1, Caught: 4, Best: 4}) || r.Bogofilter.Best != 3 {
		t.Errorf("rspamd %+v, bogofilter %+v", r.Rspamd, r.Bogofilter)
	}
}

func TestFailingBaselineGivesNoFigures(t *testing.T) {
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	_, err := Run(t.Context(), Trial{Dir: labelledMail(t, 1), Rspamd: broken.URL})
	if err == nil || !strings.Contains(err.Error(), "rspamd: 404") {
		t.Error(err)
	}
}

func TestBestThresholdLosesOneInAThousand(t *testing.T) {
	for ham, want := range map[int]int{0: 3, 999: 1, 1000: 2} {
		var all []outcome
		for i := range ham {
			all = append(all, outcome{sample: sample{Message: &spam.Message{}}, score: float64(-i)})
		}
		for _, score := range []float64{1, 0, -1} {
			all = append(all, outcome{sample: sample{unwanted: true}, score: score})
		}
		if got := accuracyOf(all).Best; got != want {
			t.Errorf("%d ham: %d caught, want %d", ham, got, want)
		}
	}
}

func TestAccountsDisagreeAboutNewsletters(t *testing.T) {
	need.FullRun(t)

	const fromShop = `Authentication-Results: mx.here.example; dmarc=pass
Received: from out.shop.example (out.shop.example [192.0.2.9]) by mx.here.example; 2 May 2026 10:%02d:00 +0000
From: news%[1]d@shop.example
List-Unsubscribe: <https://shop.example/leave>

This week's offers are at https://shop.example/offers
`
	dir := labelledMail(t, 1)
	for i := range 30 {
		if err := os.WriteFile(filepath.Join(dir, "ham", fmt.Sprint(i)), fmt.Appendf(nil, fromShop, i), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	r, err := Run(t.Context(), Trial{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	if reader, other := r.Accounts[0], r.Accounts[2]; reader.Ham != 31 || reader.LostThroughOthers != 0 || other.Ham != 1 {
		t.Errorf("got %+v, want one account to get all 30 newsletters, which another junks", r.Accounts)
	}
}
