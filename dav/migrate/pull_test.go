package migrate

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"trivet/groupware"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage/storagetest"
)

// source is a CalDAV server whose calendars are all called Work. It has the UIDs of their objects,
// and fails at a calendar that is nil and at an object whose UID is "error".
type source [][]string

var memberHref = regexp.MustCompile(`/(\d+)/(\d+)\.ics`)

func (s source) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var answer string
	add := func(href, properties string) {
		answer += "<response><href>" + href + "</href><propstat><prop>" + properties +
			"</prop><status>HTTP/1.1 200 OK</status></propstat></response>"
	}
	body, _ := io.ReadAll(r.Body)
	var calendar, object int
	switch _, err := fmt.Sscanf(r.URL.Path, "/%d/", &calendar); {
	case err != nil && r.Header.Get("Depth") == "0":
		add("/", "<current-user-principal><href>/</href></current-user-principal>"+
			"<C:calendar-home-set><href>/</href></C:calendar-home-set>")
	case err != nil:
		for i := range s {
			add(fmt.Sprintf("/%d/", i),
				"<resourcetype><C:calendar/></resourcetype><displayname>Work</displayname>")
		}
	case s[calendar] == nil:
		w.WriteHeader(http.StatusForbidden)
		return
	case r.Method == "PROPFIND":
		for i := range s[calendar] {
			add(fmt.Sprintf("/%d/%d.ics", calendar, i), "<resourcetype/>")
		}
	}
	for _, href := range memberHref.FindAllString(string(body), -1) {
		fmt.Sscanf(href, "/%d/%d", &calendar, &object)
		if s[calendar][object] == "error" {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		add(href, fmt.Sprintf("<C:calendar-data>BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:%s\nSUMMARY:%s\n"+
			"DTSTART:20300101\nEND:VEVENT\nEND:VCALENDAR\n</C:calendar-data>", s[calendar][object], href))
	}
	w.WriteHeader(http.StatusMultiStatus)
	fmt.Fprintf(w, `<multistatus xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav">%s</multistatus>`,
		answer)
}

// generate returns a source, and how many of its items can and cannot be imported.
func generate(random *rand.Rand) (s source, good, bad int) {
	for range 2 + random.IntN(2) {
		var uids []string
		seen := map[string]bool{"": true, "error": true}
		for range random.IntN(3) * (objectsAtOnce - 10) {
			uid := []string{"", "error", fmt.Sprint(random.IntN(100))}[min(random.IntN(40), 2)]
			uids = append(uids, uid)
			if seen[uid] {
				bad++
			} else {
				good++
			}
			seen[uid] = true
		}
		s = append(s, uids)
		if uids == nil {
			bad++
		}
	}
	return s, good, bad
}

func TestBalanceOfAPull(t *testing.T) {
	need.FullRun(t)
	f := storagetest.NewFixture(t)
	service := groupware.New(groupware.Config{Store: f.Store, Now: f.Clock.Now,
		Logger: slog.New(slog.DiscardHandler)})
	for _, seed := range seeds.List(4) {
		s, good, bad := generate(rand.New(rand.NewPCG(seed, 0)))
		server := httptest.NewServer(s)
		defer server.Close()
		user := service.For(f.AddAccount(fmt.Sprintf("user%d@example.org", seed)))
		for _, added := range []int{good, 0} {
			r, err := CalDAV.Pull(t.Context(), server.Client().Transport, Source{URL: server.URL + "/"}, user)
			if err != nil || r.Found != good+bad || r.Added != added || r.Unchanged != good-added ||
				r.Failed != bad || len(r.Problems) != bad ||
				!strings.Contains(strings.Join(r.Notes, ""), "Work (2)") {
				t.Fatalf("seed %d: %+v, %v; want %d good and %d bad", seed, r, err, good, bad)
			}
		}
	}
}

// The release 42b56b6 merged collections of the same name.
func TestPullRecognisesMergedCollections(t *testing.T) {
	f := storagetest.NewFixture(t)
	service := groupware.New(groupware.Config{Store: f.Store, Now: f.Clock.Now,
		Logger: slog.New(slog.DiscardHandler)})
	user := service.For(f.AddAccount("ann@example.org"))
	pull := func(s source, added int) {
		server := httptest.NewServer(s)
		defer server.Close()
		r, err := CalDAV.Pull(t.Context(), server.Client().Transport, Source{URL: server.URL + "/"}, user)
		if err != nil || r.Added != added || r.Failed != 0 {
			t.Errorf("%v: %+v, %v; want %d added", s, r, err, added)
		}
	}
	pull(source{{"a", "b"}}, 2)
	pull(source{{"a"}, {"b", "c"}}, 1)
}
