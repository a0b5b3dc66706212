package web

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"trivet/storage"
)

// fakeSetupBackend reports one missing DNS record, and records the recipients of test messages.
type fakeSetupBackend struct {
	status string
	sent   []string // to whom
}

func (f *fakeSetupBackend) CheckDomain(_ context.Context, domain string) ([]SetupRecord, error) {
	return []SetupRecord{{Record: "MX " + domain, Purpose: "mx", Status: f.status,
		Found: Verbatim("nothing"), Paste: []string{domain + ". 3600 IN MX 10 mail.example.org."}}}, nil
}

func (f *fakeSetupBackend) SendTest(_ context.Context, _ storage.Account, to, _, _ string) (string, error) {
	f.sent = append(f.sent, to)
	return "id-" + to, nil
}

func (f *fakeSetupBackend) Trace(_ context.Context, what string) ([]storage.Traced, error) {
	events := []storage.Event{{Kind: storage.EventDelivered, Address: "root@example.org"}}
	switch {
	case strings.HasPrefix(what, "id-"):
		return []storage.Traced{{ID: what, Sender: "root@example.org", Events: events}}, nil
	case what == "of somebody else":
		return []storage.Traced{{ID: what, Sender: "eve@example.org", Events: events}}, nil
	}

	return []storage.Traced{{ID: "in", Sender: "friend@elsewhere.example", Events: events}}, nil
}

func (f *fakeSetupBackend) Certificate(context.Context) (SetupCertificate, error) {
	return SetupCertificate{}, nil
}

func (f *fakeSetupBackend) OrderCertificate(context.Context, storage.Account) error {
	return errors.New("no certificate is ordered here")
}

func newSetup(t *testing.T) (ts *testShell, backend *fakeSetupBackend, path string) {
	t.Helper()
	ts = newTestShell(t)
	backend = &fakeSetupBackend{status: "fail"}
	if err := ts.shell.MountSetup(backend, oneDomain); err != nil {
		t.Fatal(err)
	}

	token, hash := NewSetupToken()
	_ = ts.store.PutPending(t.Context(), storage.Pending{Hash: hash, Purpose: storage.PendingSetup, Account: 2}, SetupLife)
	return ts, backend, SetupPath(token)
}

// The setup link works once. A GET does not consume it.
func TestSetupLinkWorksOnce(t *testing.T) {
	ts, _, path := newSetup(t)
	for range 2 {
		if r, body := ts.do("GET", path, nil); r.StatusCode != http.StatusOK || !strings.Contains(body, "root@example.org") || ts.cookie != nil {
			t.Fatalf("GET of the setup link: %d, want 200, the address and no session", r.StatusCode)
		}
	}

	for _, form := range []url.Values{{"new": {"one"}, "again": {"other"}}, {"new": {strings.Repeat("x", 2000)}, "again": {strings.Repeat("x", 2000)}}, {"new": {"\x01"}, "again": {"\x01"}}} {
		if status, _, _ := ts.submit(path, form); status != http.StatusBadRequest || ts.cookie != nil {
			t.Errorf("a password that is none: %d", status)
		}
	}

	if status, where, _ := ts.submit(path, url.Values{"new": {"long enough"}, "again": {"long enough"}}); status != http.StatusSeeOther || where != "/setup" || ts.cookie == nil || ts.store.password.StoredKey == nil {
		t.Fatalf("the first: %d to %s", status, where)
	}

	mine := ts.cookie
	ts.cookie = nil
	for _, method := range []string{"GET", "POST"} {
		if r, body := ts.do(method, path, url.Values{}); r.StatusCode != http.StatusNotFound || strings.Contains(body, "root@") || ts.cookie != nil {
			t.Errorf("%s a second time: %d", method, r.StatusCode)
		}
	}

	for _, token := range []string{"x", "", strings.Repeat("A", 43), strings.Repeat("A", 4000)} {
		if r, _ := ts.do("GET", setupPath+token, nil); r.StatusCode != http.StatusNotFound {
			t.Errorf("%q: %d, want %v", token, r.StatusCode, http.StatusNotFound)
		}
	}

	if r, _ := ts.do("GET", "/setup", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("the wizard without being logged in: %d, want %v", r.StatusCode, http.StatusSeeOther)
	}

	ts.logIn("ann@example.org")
	if r, _ := ts.do("GET", "/setup", nil); r.StatusCode != http.StatusForbidden {
		t.Errorf("the wizard for who is no administrator: %d, want %v", r.StatusCode, http.StatusForbidden)
	}

	ts.cookie = mine
	if r, _ := ts.do("GET", "/setup", nil); r.StatusCode != http.StatusOK {
		t.Errorf("the wizard: %d, want %v", r.StatusCode, http.StatusOK)
	}
}

func TestSetupSteps(t *testing.T) {
	ts, backend, path := newSetup(t)
	ts.submit(path, url.Values{})
	if ts.store.password.StoredKey != nil {
		t.Error("an empty password was set")
	}
	if _, body := ts.do("GET", "/setup", nil); !strings.Contains(body, "10 mail.example.org.") || !strings.Contains(body, "0 of 1 are right") {
		t.Errorf("a record that is missing:\n%s", body)
	}

	backend.status = "ok"
	if _, body := ts.do("GET", "/setup", nil); !strings.Contains(body, "The records for mail are right") {
		t.Errorf("all is well:\n%s", body)
	}
	if _, body := ts.do("GET", "/setup/message?id=of+somebody+else", nil); !strings.Contains(body, "friend@elsewhere.example") || strings.Contains(body, "Delivery status") {
		t.Errorf("what came, and the way of somebody else's message:\n%s", body)
	}
	if status, _, _ := ts.submit("/setup/message", url.Values{"to": {"no address\r\nBcc: x"}}); status != http.StatusBadRequest || len(backend.sent) != 0 {
		t.Errorf("to no address: %d", status)
	}

	status, where, _ := ts.submit("/setup/message", url.Values{"to": {"me@Elsewhere.example"}})
	if status != http.StatusSeeOther || strings.Join(backend.sent, " ") != "root@example.org me@elsewhere.example" {
		t.Fatalf("send: %d, %v, want 303 and mail to both addresses", status, backend.sent)
	}
	if _, body := ts.do("GET", where, nil); !strings.Contains(body, "Delivery status") {
		t.Errorf("after sending:\n%s\nwant \"Delivery status\"", body)
	}
	if _, body := ts.do("GET", "/setup/phone", nil); !strings.Contains(body, "https://mail.example.org/apple.mobileconfig?email=root%40example.org") || !strings.Contains(body, "autoconfig.example.org") {
		t.Errorf("phone:\n%s\nwant the Apple profile and the autoconfig host", body)
	}
}
