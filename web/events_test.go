package web

import (
	"bufio"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

// A stream sends the current state at once, and again after each change, until the node stops.
func TestEvents(t *testing.T) {
	ts := newTestShell(t)
	wake := make(chan struct{}, 1)
	n := 0
	stopped := make(chan struct{})

	ts.shell.MountEvents("/events", Access{Role: User}, func(*Visit) (<-chan struct{}, func()) {
		return wake, func() { close(stopped) }
	}, func(v *Visit) func(context.Context, *Stream) error {
		return func(_ context.Context, s *Stream) error {
			n++
			return s.Send("count", map[string]any{"n": n, "who": v.Account.Address})
		}
	})

	if r, _ := ts.do("GET", "/events", nil); r.StatusCode != http.StatusSeeOther {
		t.Fatalf("without a login: %d, want %v", r.StatusCode, http.StatusSeeOther)
	}

	ts.logIn("ann@example.org")
	r, err := http.NewRequestWithContext(t.Context(), "GET", ts.server.URL+"/events", nil)
	if err != nil {
		t.Fatal(err)
	}

	r.AddCookie(ts.cookie)
	response, err := ts.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	if kind := response.Header.Get("Content-Type"); kind != "text/event-stream; charset=utf-8" {
		t.Errorf("type %s, want text/event-stream; charset=utf-8", kind)
	}

	lines := bufio.NewScanner(response.Body)
	event := func() string {
		var text []string
		for lines.Scan() && lines.Text() != "" {
			text = append(text, lines.Text())
		}
		return strings.Join(text, "|")
	}

	if got := event(); got != `event: count|data: {"n":1,"who":"ann@example.org"}` {
		t.Fatalf("first %s, want %q", got, `event: count|data: {"n":1,"who":"ann@example.org"}`)
	}

	wake <- struct{}{}
	if got := event(); got != `event: count|data: {"n":2,"who":"ann@example.org"}` {
		t.Fatalf("second %s, want %q", got, `event: count|data: {"n":2,"who":"ann@example.org"}`)
	}

	close(ts.shell.closing)
	if got := event(); got != "" {
		t.Errorf("after the end %s, want none", got)
	}

	<-stopped
	ts.shell.streams.Store(MaxStreams)
	if r, _ := ts.do("GET", "/events", nil); r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one too many: %d, want %v", r.StatusCode, http.StatusServiceUnavailable)
	}
}

type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadlines []time.Time
}

func (r *deadlineRecorder) SetWriteDeadline(deadline time.Time) error {
	r.deadlines = append(r.deadlines, deadline)
	return nil
}

func TestIdleStreamHasNoDeadline(t *testing.T) {
	w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
	err := (&Stream{w, http.NewResponseController(w)}).Send("count", 1)
	if d := w.deadlines; err != nil || len(d) != 2 || d[0].IsZero() || !d[1].IsZero() {
		t.Errorf("deadlines %v, error %v, want one deadline that is then cleared", d, err)
	}
}

func TestNoEventAfterLogout(t *testing.T) {
	ts := newTestShell(t)
	wake := make(chan struct{}, 1)
	told := 0
	wake <- struct{}{}

	err := ts.shell.stream(t.Context(), &Visit{}, nil, wake, func(context.Context, *Stream) error {
		if told++; told > 1 {
			t.Fatal("a browser without a session is told of a change")
		}
		return nil
	})
	if err == nil {
		t.Error("the stream ended without a reason")
	}
}

func TestModulesImport(t *testing.T) {
	ts := newTestShell(t)
	err := ts.shell.AddAssets(fstest.MapFS{"a/x.js": {Data: []byte("import { say } from \"asset:app.js\";\nsay(1);\n")}}, "a")
	if err != nil {
		t.Fatal(err)
	}

	app, _ := ts.shell.assets.url("app.js")
	own, _ := ts.shell.assets.url("x.js")
	if _, text := ts.do("GET", own, nil, "Accept-Encoding", "identity"); text != "import { say } from \""+app+"\";\nsay(1);\n" {
		t.Errorf("the module is %s", text)
	}
	if ts.shell.AddAssets(fstest.MapFS{"a/y.js": {Data: []byte(`import {} from "asset:nothing.js"`)}}, "a") == nil {
		t.Error("a module that imports a missing asset was accepted, want an error")
	}
}

// Times are shown in the browser's time zone and the visitor's language.
func TestTimesAreLocalized(t *testing.T) {
	ts := newTestShell(t)
	zone := func(value string) *time.Location {
		r, err := http.NewRequest("GET", ts.server.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Cookie", zoneCookie+"="+value)
		return zoneOf(r)
	}

	if z := zone("Asia%2FTokyo"); z.String() != "Asia/Tokyo" {
		t.Errorf("Asia/Tokyo was read as %s", z)
	}

	for _, bad := range []string{"../../etc/passwd", "%zz", "", "Nowhere/At-All", strings.Repeat("a", 100)} {
		if z := zone(bad); z != time.Local && z != time.UTC {
			t.Errorf("%q: %s, want the local zone or UTC", bad, z)
		}
	}

	now := time.Date(2026, 11, 22, 20, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		language, zone string
		at             time.Time
		want           string
	}{
		{"en", "UTC", now.Add(-time.Hour), "19:00"},
		{"en", "Asia/Tokyo", now.Add(-time.Hour), "04:00"},
		{"en", "Asia/Tokyo", now.Add(-6 * time.Hour), "22 Nov"},
		{"de", "UTC", now.AddDate(0, -8, 0), "22. März"},
		{"de", "UTC", now.AddDate(-1, 0, 0), "22. Nov. 2025"},
	} {
		z, err := time.LoadLocation(test.zone)
		if err != nil {
			t.Fatal(err)
		}
		v := &Visit{Language: test.language, Zone: z}
		if got := v.When(test.at, now); got != test.want {
			t.Errorf("%+v: %s, want %v", test, got, test.want)
		}
	}
}
