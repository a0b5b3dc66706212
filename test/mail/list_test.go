package mail

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	msgauth "github.com/emersion/go-msgauth/dkim"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

var leaveLink = regexp.MustCompile(`(?i)\r\nList-Unsubscribe: <(https://[^>]+)>,\r\n\t<mailto:`)

// A list sends members elsewhere what strict domains would have refused in its own name, and gives
// each a link to leave: one request of their mail system does.
func TestListWithMembersElsewhere(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	elsewhere, author := w.Sink("members.example"), "ann@strict.example"
	w.Address("strict.example")
	w.Record(`_dmarc.strict.example. 60 IN TXT "v=DMARC1; p=reject"`)
	const admin, team = "admin@lists.example", "team@lists.example"
	n := &harness.Node{T: t, Data: t.TempDir(), Flags: w.Flags("lists.example"), Listen: map[string]string{
		"smtp": w.Address("lists.example"), "imap": freeport.Addr(t), "http": freeport.Addr(t), "https": freeport.Addr(t)}}
	n.Command(password, "setup", admin, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	w.Publish(n, "lists.example")
	n.Command("", "group", "add", team, admin, "bob@members.example", "cat@members.example",
		"--name", "The team", "--senders", "anyone", "--owner", admin)

	c, err := harness.DialSMTP(n.At("smtp"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	text := "From: Ann Example " + strings.TrimPrefix(string(harness.PlainMessage(author, team, "first")), "From: ")
	if _, err := c.Post(author, []byte(text), [2]string{}, team); err != nil {
		t.Fatal(err)
	}
	if got := n.Arrives(admin, "first"); !strings.HasSuffix(got, text) {
		t.Errorf("a member here gets %q", got)
	}
	n.Wait("done with both members", func() bool { return len(elsewhere.Got()) == 2 })
	const renamed = "\r\nFrom: \"Ann Example via The team\" <team@lists.example>\r\n" +
		"Reply-To: \"Ann Example\" <ann@strict.example>\r\n"
	covers := func(v *msgauth.Verification) bool {
		return v.Err == nil && v.Domain == "lists.example" &&
			slices.Contains(v.HeaderKeys, "List-Unsubscribe") &&
			slices.Contains(v.HeaderKeys, "List-Unsubscribe-Post")
	}
	links := map[string]string{}
	for _, m := range elsewhere.Got() {
		if len(m.To) != 1 || !strings.Contains(m.Data, renamed) ||
			!strings.Contains(m.Data, "\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n") {
			t.Errorf("%v get %q", m.To, m.Data)
		}
		if link := leaveLink.FindStringSubmatch("\r\n" + m.Data); link != nil {
			links[m.To[0]] = link[1]
		}
		proofs, err := msgauth.VerifyWithOptions(strings.NewReader(m.Data),
			&msgauth.VerifyOptions{LookupTXT: w.Texts})
		if err != nil || !slices.ContainsFunc(proofs, covers) {
			t.Errorf("no signature over the link: %v, %+v", err, proofs)
		}
	}
	bob, cat := links["bob@members.example"], links["cat@members.example"]
	if bob == "" || cat == "" || bob == cat {
		t.Fatalf("links: %q", links)
	}

	for language, want := range map[string]string{"en": "Leave the list", "de": "Liste verlassen"} {
		status, page := harness.ListMember(t, n, http.MethodGet, bob, language)
		if status != http.StatusOK || !strings.Contains(page, want) ||
			!strings.Contains(page, "The team (team@lists.example)") {
			t.Errorf("%s: %d %s", language, status, page)
		}
	}
	last := strings.LastIndexByte(bob, '.')
	another := bob[:last] + cat[strings.LastIndexByte(cat, '.'):]
	for _, made := range []string{another, bob[:last], bob + "x"} {
		if status, _ := harness.ListMember(t, n, http.MethodPost, made, "en"); status != http.StatusNotFound {
			t.Errorf("%s: %d", made, status)
		}
	}
	members := func() string { return string(n.Command("", "group", "list")) }
	if !strings.Contains(members(), "bob@members.example") {
		t.Fatal("somebody was taken off by looking, or by a link that was made up")
	}
	for range 2 { // mail systems may ask again
		if status, page := harness.ListMember(t, n, http.MethodPost, bob, "en"); status != http.StatusOK {
			t.Errorf("leaving: %d %s", status, page)
		}
	}
	if got := members(); strings.Contains(got, "bob@") || !strings.Contains(got, "cat@") {
		t.Errorf("members: %s", got)
	}
	n.Arrives(admin, "bob@members.example has left the list team@lists.example")

	// Cat would leave the team with a list around it. She sees that first, and the team's owner hears of it.
	const news = "news@lists.example"
	n.Command("", "group", "add", news, team, "--senders", "anyone", "--owner", "editor@members.example")
	if _, err := c.Post(author, harness.PlainMessage(author, news, "second"), [2]string{}, news); err != nil {
		t.Fatal(err)
	}
	n.Wait("done with Cat", func() bool { return len(elsewhere.Got()) == 3 })

	post := "\r\n" + elsewhere.Got()[2].Data
	link := leaveLink.FindStringSubmatch(post)
	if link == nil || strings.Contains(post, "One-Click") {
		t.Fatalf("a nested member gets %q, want a link that needs the page", post)
	}
	if _, page := harness.ListMember(t, n, http.MethodGet, link[1], "en"); !strings.Contains(page, "<li>The team (team@lists.example)") {
		t.Errorf("the page does not name the team: %s", page)
	}
	harness.ListMember(t, n, http.MethodPost, link[1], "en")
	n.Arrives(admin, "cat@members.example has left the list team@lists.example")
}
