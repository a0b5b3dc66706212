package dav

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/dav/wire"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	password = "correct horse"

	annsHome     = "/dav/calendars/ann@example.org/"
	annsCalendar = annsHome + "calendar/"
	annsBook     = "/dav/addressbooks/ann@example.org/contacts/"
	bobsHome     = "/dav/calendars/bob@example.org/"
)

// fixture is a server without a listener. It has the accounts ann@example.org and bob@example.org.
type fixture struct {
	*storagetest.Fixture
	mux      *http.ServeMux
	service  *groupware.Service
	ann, bob client
	cutOff   bool // the node has lost its quorum
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{Fixture: storagetest.NewFixture(t), mux: http.NewServeMux()}
	f.Must(storagetest.ErrorOf(f.CreateDomain(t.Context(), "example.org")))
	f.ann = f.addUser("ann@example.org", "Ann Lee")
	f.bob = f.addUser("bob@example.org", "Bob Lee")
	logger := slog.New(slog.DiscardHandler)
	f.service = groupware.New(groupware.Config{Store: f.Store, Logger: logger, Now: f.Clock.Now})
	authenticator := auth.NewAuthenticator(f.Store, auth.Config{})
	server := New(Config{Service: f.service, Store: f.Store, Logger: logger, Now: f.Clock.Now,
		Auth: func() *auth.Authenticator { return authenticator },
		Barrier: func(context.Context) error {
			if f.cutOff {
				return context.DeadlineExceeded
			}
			return nil
		},
		CutOff:  func() bool { return f.cutOff },
		Host:    func() string { return "mail.example.org" },
		Observe: func(string, int) {},
	})
	for pattern, handler := range server.Handlers() {
		f.mux.Handle(pattern, handler)
	}
	return f
}

func (f *fixture) addUser(address, name string) client {
	verifier, err := auth.NewVerifier(password)
	f.Must(err)
	account, err := f.CreateAccount(f.T.Context(),
		storage.NewAccount{Address: address, Name: name, Verifier: verifier})
	f.Must(err)
	return client{f: f, account: account, password: password}
}

// client sends requests in the name of an account; without a password it does not log in.
type client struct {
	f        *fixture
	account  storage.Account
	password string
	plain    bool // it does not use TLS
}

// do sends a request with header fields of the form "Name: value", and checks the status.
func (c client) do(status int, method, url, body string, fields ...string) reply {
	c.f.T.Helper()
	r := httptest.NewRequest(method, url, strings.NewReader(body))
	if !c.plain {
		r.TLS = &tls.ConnectionState{}
	}
	if c.password != "" {
		r.SetBasicAuth(c.account.Address, c.password)
	}
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		r.Header.Add(name, value)
	}
	w := httptest.NewRecorder()
	c.f.mux.ServeHTTP(w, r)
	if w.Code != status {
		c.f.T.Fatalf("%s %s: status %d, want %d\n%s", method, url, w.Code, status, w.Body)
	}
	return reply{c.f.T, w}
}

// put creates an object and returns its entity tag.
func (c client) put(url, data string) string {
	c.f.T.Helper()
	return c.do(201, "PUT", url, data).Header().Get("ETag")
}

// propfind asks for properties by their names.
func (c client) propfind(url string, depth int, names ...string) reply {
	c.f.T.Helper()
	return c.do(207, "PROPFIND", url, document("D:propfind", prop(names...)),
		"Depth: "+strconv.Itoa(depth))
}

func (c client) report(status int, url, name, content string) reply {
	c.f.T.Helper()
	return c.do(status, "REPORT", url, document(name, content), "Depth: 1")
}

func document(root, content string) string { return wire.Document(root, wire.XML(content)) }

func prop(names ...string) string { return "<D:prop>" + string(tags(names)) + "</D:prop>" }

func crlf(lines ...string) string { return strings.Join(lines, "\r\n") + "\r\n" }

func calendarOf(kind, uid string, lines ...string) string {
	return crlf("BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:test", "BEGIN:"+kind, "UID:"+uid,
		"DTSTAMP:20260101T000000Z") + crlf(append(lines, "END:"+kind, "END:VCALENDAR")...)
}

// event lasts from 10:00 to 11:00 UTC on a day in March 2027.
func event(uid string, day int, lines ...string) string {
	date := time.Date(2027, time.March, day, 0, 0, 0, 0, time.UTC).Format("20060102")
	return calendarOf("VEVENT", uid,
		append([]string{"DTSTART:" + date + "T100000Z", "DTEND:" + date + "T110000Z"}, lines...)...)
}

func card(uid string, lines ...string) string {
	return crlf("BEGIN:VCARD", "VERSION:3.0", "UID:"+uid) + crlf(append(lines, "END:VCARD")...)
}

// reply is a response. Its checks return it, so that they can be chained.
type reply struct {
	t testing.TB
	*httptest.ResponseRecorder
}

func (r reply) has(texts ...string) reply {
	r.t.Helper()
	for _, text := range texts {
		if !strings.Contains(r.Body.String(), text) {
			r.t.Errorf("the response lacks %q:\n%s", text, r.Body)
		}
	}
	return r
}

func (r reply) lacks(texts ...string) reply {
	r.t.Helper()
	for _, text := range texts {
		if strings.Contains(r.Body.String(), text) {
			r.t.Errorf("the response contains %q:\n%s", text, r.Body)
		}
	}
	return r
}

func (r reply) hasField(name, want string) reply {
	r.t.Helper()
	if got := r.Header().Get(name); got != want {
		r.t.Errorf("%s is %q, want %q", name, got, want)
	}
	return r
}

func (r reply) xml() *wire.Element {
	r.t.Helper()
	root, err := wire.Parse(strings.NewReader(r.Body.String()), maxElements)
	if err != nil {
		r.t.Fatalf("%v in\n%s", err, r.Body)
	}
	return root
}

// violates checks the precondition that an error names.
func (r reply) violates(condition string) reply {
	r.t.Helper()
	if r.xml().Find(condition) == nil {
		r.t.Errorf("the error does not name %s:\n%s", condition, r.Body)
	}
	return r
}

// lists checks the last segments of the URLs in a multistatus, in any order. A URL that has a
// status of its own is written as "name:404".
func (r reply) lists(want ...string) reply {
	r.t.Helper()
	var got []string
	for _, response := range r.xml().All("D:response") {
		name := path.Base(response.Find("D:href").Text())
		if status := response.Find("D:status"); status != nil {
			name += ":" + strings.Fields(status.Text())[1]
		}
		got = append(got, name)
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.t.Errorf("the response lists %q, want %q", got, want)
	}
	return r
}

// property returns the first property of a name that has this status.
func (r reply) property(status int, name string) *wire.Element {
	r.t.Helper()
	for _, group := range r.xml().All("D:response", "D:propstat") {
		found := group.Find("D:prop", name)
		if found != nil && strings.Contains(group.Find("D:status").Text(), strconv.Itoa(status)) {
			return found
		}
	}
	r.t.Fatalf("no property %s has the status %d:\n%s", name, status, r.Body)
	return nil
}

// hasProperty checks the content of a property, as XML.
func (r reply) hasProperty(name, want string) reply {
	r.t.Helper()
	if got := string(r.property(200, name).Content()); got != want {
		r.t.Errorf("%s is %q, want %q", name, got, want)
	}
	return r
}
