package imap

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// loginAs is login for somebody else than ann.
func (f *fixture) loginAs(address string) *client {
	f.t.Helper()
	c := f.dial()
	c.ok("LOGIN " + address + " " + password)
	return c
}

// authorise has a URL authorised.
func (c *client) authorise(url string) string {
	c.t.Helper()
	got := c.ok(`GENURLAUTH "` + url + `" INTERNAL`)
	authorised, ok := strings.CutPrefix(got[0], `* GENURLAUTH "`)
	if !ok || !strings.HasPrefix(authorised, url+":internal:01") {
		c.t.Fatalf("GENURLAUTH %s: %q, want the URL with a token", url, got)
	}
	return strings.TrimSuffix(authorised, `"`)
}

// fetchURL returns what is behind a URL, or "NIL".
func (c *client) fetchURL(url string) string {
	c.t.Helper()
	got := strings.Join(c.ok(`URLFETCH "`+url+`"`), "\r\n")
	data, ok := strings.CutPrefix(got, `* URLFETCH "`+url+`" `)
	if !ok {
		c.t.Fatalf("URLFETCH: %q", got)
	}

	if head, text, found := strings.Cut(data, "}\r\n"); found && head == fmt.Sprintf("{%d", len(text)) {
		return text
	}
	return data
}

const annsURL = "imap://ann%40example.org@mail.example.org/"

// An authorised URL gives only its own content, and only to the users that it names (RFC 4467).
func TestURLAuth(t *testing.T) {
	now := time.Date(2026, 12, 24, 18, 0, 0, 0, time.UTC)
	f := newFixture(t, func(c *Config) { c.Clock = func() time.Time { return now } })

	ann, bob := f.login(), f.loginAs("bob@example.org")
	if got := strings.Join(ann.ok("CAPABILITY"), ""); !strings.Contains(got, " URLAUTH") {
		t.Errorf("got %v, want it to contain %q", got, " URLAUTH")
	}

	ann.append("INBOX", "", "Subject: secret\r\nX-Other: x\r\n\r\nSi vis\x00pacem\r\n")
	const text = "Si vis\x80pacem\r\n"
	for url, want := range map[string]string{
		"INBOX/;UID=1;URLAUTH=user+bob%40example.org":                                 "Subject: secret\r\nX-Other: x\r\n\r\n" + text,
		"INBOX/;uid=1/;section=text;urlauth=USER+bob%40example.org":                   text,
		"INBOX/;uid=1/;section=1;urlauth=authuser":                                    text,
		"INBOX/;uid=1/;section=1/;partial=3.3;urlauth=anonymous":                      "vis",
		"INBOX/;uid=1/;section=HEADER.FIELDS%20(X-Other);urlauth=anonymous":           "X-Other: x\r\n\r\n",
		"INBOX/;uid=1/;section=1;expire=2026-12-24T19:00:00%2B01:00;urlauth=authuser": "",
		"INBOX/;uid=1/;section=1;expire=2026-12-24T18:00:01Z;urlauth=authuser":        text,
		"INBOX/;uid=1/;section=1;expire=2026-12-24T17:59:59Z;urlauth=authuser":        "NIL",
		"INBOX/;uid=1/;section=1;urlauth=user+ann%40example.org":                      "NIL",
		"INBOX/;uid=1/;section=1;urlauth=submit+bob%40example.org":                    "NIL",
		"INBOX/;uid=2;urlauth=authuser":                                               "NIL",
		"INBOX/;uid=1/;section=7;urlauth=authuser":                                    "NIL",
	} {
		if want == "" {
			ann.no(`GENURLAUTH "`+annsURL+url+`" INTERNAL`, "BAD …")
			continue
		}
		if got := bob.fetchURL(ann.authorise(annsURL + url)); got != want {
			t.Errorf("%s: %q, want %q", url, got, want)
		}
	}
}

// TestURLsAreNotForged: no other URL than the one that was authorised is taken.
func TestURLsAreNotForged(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(2)

	ann, bob := f.login(), f.loginAs("bob@example.org")
	good := ann.authorise(annsURL + "INBOX/;uid=1;urlauth=user+bob%40example.org")
	rump, token, _ := strings.Cut(good, ":internal:")
	if bob.fetchURL(good) == "NIL" || bob.fetchURL(rump+":INTERNAL:"+strings.ToUpper(token)) == "NIL" {
		t.Fatal("the URL itself is refused")
	}

	for _, forged := range []string{
		rump, rump + ":internal:", rump + ":internal:" + token[:20], rump + ":internal:" + token + "0",
		rump + ":xsample:" + token, "imap://mail.example.org/", "nonsense", "",
		"http://example.org/;uid=1;urlauth=authuser:internal:" + token,
		strings.Replace(good, "uid=1", "uid=2", 1), strings.Replace(good, "INBOX", "inbox", 1),
		strings.Replace(good, "mail.example.org", "other.example.org", 1),
		strings.Replace(good, "user+bob%40example.org", "authuser", 1),
		strings.Replace(good, "ann%40", "bob%40", 1), strings.Replace(good, "ann%40", "nobody%40", 1),
		strings.Replace(good, "INBOX", "Nonesuch", 1),
	} {
		if got := bob.fetchURL(forged); got != "NIL" {
			t.Errorf("%s gives %q, want NIL", forged, got)
		}
	}

	for _, url := range []string{
		"INBOX", "INBOX/;uid=1", "INBOX/;uid=1;urlauth=", "INBOX/;uid=1;urlauth=user",
		"INBOX/;uid=1;urlauth=user+", "INBOX/;uid=1;urlauth=all", "INBOX/;uid=1;urlauth=authuser+x",
		"INBOX/;uid=1;expire=tomorrow;urlauth=authuser", "INBOX;urlauth=authuser",
		"Nonesuch/;uid=1;urlauth=authuser",
	} {
		ann.no(`GENURLAUTH "`+annsURL+url+`" INTERNAL`, "BAD …")
	}

	bob.no(`GENURLAUTH "`+annsURL+`INBOX/;uid=1;urlauth=authuser" INTERNAL`, "BAD …")
	ann.no(`GENURLAUTH "`+annsURL+`INBOX/;uid=1;urlauth=authuser" XSAMPLE`, "BAD INTERNAL is the only mechanism")
	bob.no("URLFETCH", "BAD …")
}

// TestURLsEnd: with its key, its owner's rights or its owner's account, a URL ends.
func TestURLsEnd(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)
	ann, bob := f.login(), f.loginAs("bob@example.org")
	ann.ok("CREATE Work")
	ann.append("Work", "", "Subject: x\r\n\r\n")
	const inbox, work = annsURL + "INBOX/;uid=1;urlauth=authuser", annsURL + "Work/;uid=1;urlauth=authuser"
	a, b := ann.authorise(inbox), ann.authorise(work)
	there := func(what string, wantA, wantB bool) {
		t.Helper()
		if gotA, gotB := bob.fetchURL(a) != "NIL", bob.fetchURL(b) != "NIL"; gotA != wantA || gotB != wantB {
			t.Errorf("%s: INBOX %v, Work %v", what, gotA, gotB)
		}
	}
	there("at first", true, true)
	if a != ann.authorise(inbox) {
		t.Error("the same URL is authorised in two ways")
	}
	ann.no("RESETKEY INBOX", "OK [URLMECH INTERNAL] …")
	there("after RESETKEY INBOX", false, true)
	a = ann.authorise(inbox)
	if got := strings.Join(ann.ok("SELECT INBOX"), "\n"); !strings.Contains(got, "* OK [URLMECH INTERNAL] ") {
		t.Errorf("got %v, want it to contain %q", got, "* OK [URLMECH INTERNAL] ")
	}
	ann.ok("RESETKEY")
	there("after RESETKEY", false, false)
	if got := strings.Join(ann.ok("SELECT INBOX"), "\n"); strings.Contains(got, "URLMECH") {
		t.Errorf("got %v, want no URLMECH", got)
	}

	// What bob may read, his URLs give, as long as he may.
	ann.ok("SETACL Work bob@example.org lr")
	shared := bob.authorise("imap://bob%40example.org@mail.example.org/" +
		"Other%20Users/ann%40example.org/Work/;uid=1;urlauth=authuser")
	if ann.fetchURL(shared) == "NIL" {
		t.Error("a URL to a shared mailbox is refused")
	}
	ann.ok("DELETEACL Work bob@example.org")
	if got := ann.fetchURL(shared); got != "NIL" {
		t.Errorf("bob has no rights any more, and his URL gives %q, want NIL", got)
	}
	a, b = ann.authorise(inbox), ann.authorise(work)
	if err := f.store.SetDisabled(t.Context(), "ann@example.org", true); err != nil {
		t.Fatal(err)
	}
	there("of a disabled account", false, false)
}

// Only an account that is a submission server can fetch a URL for submission.
func TestURLsForSubmission(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)

	ann, server := f.login(), f.loginAs("bob@example.org")
	url := ann.authorise(annsURL + "INBOX/;uid=1/;section=1;urlauth=submit+ann%40example.org")
	for _, is := range []bool{false, true, false} {
		if err := f.store.SetURLSubmitter(t.Context(), "bob@example.org", !is); err != nil {
			t.Fatal(err)
		}
		if got := server.fetchURL(url); (got != "NIL") != is {
			t.Errorf("submission server %v: %q", is, got)
		}
		if got := ann.fetchURL(url); got != "NIL" {
			t.Errorf("ann reads %q, want NIL", got)
		}
	}
}
