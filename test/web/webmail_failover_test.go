package web

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// webmailSession logs ann in. It returns a way to post forms, and the name of her first message.
func webmailSession(n *harness.Node) (post func(at string, form url.Values) *url.URL, first string) {
	jar, _ := cookiejar.New(nil) // it has no errors
	client := &http.Client{Jar: jar, Timeout: patience}
	post = func(at string, form url.Values) *url.URL {
		n.T.Helper()
		r, err := client.PostForm("http://"+n.At("http")+at, form)
		if err != nil {
			n.T.Fatal(err)
		}
		defer r.Body.Close()
		if page, err := io.ReadAll(r.Body); err != nil || r.StatusCode != http.StatusOK {
			n.T.Fatalf("%s: %s, %v\n%s", at, r.Status, err, page)
		}
		return r.Request.URL
	}
	inbox := post("/login", url.Values{"address": {"ann@" + domain}, "password": {password}})
	return post, path.Base(inbox.Path) + ".1"
}

func TestWebmailTimersOutliveTheLeader(t *testing.T) {
	t.Parallel()
	clock := filepath.Join(t.TempDir(), "clock")
	env := func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Env: env}, "ann", "bob")
	old := c.Leader()
	old.Put("ann", "INBOX", 1, "Subject: Not now\n\nLater.\n")
	post, first := webmailSession(old)
	post("/mail/act", url.Values{"do": {"snooze:later"}, "sel": {first}})
	post("/mail/compose", url.Values{"do": {"later:later"}, "to": {"bob@" + domain},
		"subject": {"Scheduled"}})
	if old.MailboxSize("ann", "INBOX")+old.MailboxSize("bob", "INBOX") != 0 {
		t.Fatal("a message did not wait for its time")
	}
	old.Kill()
	next := c.Leader()
	c.SetClock(clock, 5*time.Hour)
	next.Wait("sending and waking", func() bool {
		return next.MailboxSize("ann", "Sent") > 0 && next.MailboxSize("ann", "INBOX") > 0
	})
	old.Start()
	c.Settle()
	got := [...]uint32{old.MailboxSize("bob", "INBOX"), old.MailboxSize("ann", "INBOX"),
		old.MailboxSize("ann", "Snoozed"), old.MailboxSize("ann", "Drafts")}
	if got != [...]uint32{1, 1, 0, 0} {
		t.Errorf("delivered, woken, still snoozed, still drafts: %v", got)
	}
}

func TestWebmailReceiptHasNullSender(t *testing.T) {
	t.Parallel()
	n := harness.NewCluster(t, 1, "ann", "bob").Leader()
	n.Put("ann", "INBOX", 0, "Disposition-Notification-To: bob@"+domain+"\nSubject: Read?\n\n.\n")
	post, first := webmailSession(n)
	post("/mail/receipt", url.Values{"do": {"send"}, "sel": {first}})
	if got := newest(n, "bob", "INBOX"); !strings.Contains(got, "Return-Path: <>") {
		t.Error(got)
	}
}
