package web

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// runsQuery matches the console's pages that read rows, which needs a majority unless they ask for a local read.
var runsQuery = regexp.MustCompile(`^/sql/\w+(\?(sql|_table)=|/dashboard$)`)

// Of three nodes two are dead: every page of the last one is still there and says that nothing can be changed; what would change
// something says so too, and changes nothing.
func TestPagesWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	last, admin := c.Nodes[2], "admin@"+domain
	c.Nodes[0].MakeShop()
	c.Nodes[0].Put("admin", "INBOX", 0, harness.Correspondence(admin)...)
	c.Settle()
	v := last.Caller(t).Enter("admin", password)
	_, inbox, _ := v.Ask("/mail")
	message := regexp.MustCompile(`/mail/b/(\d+)/(\d+)`).FindStringSubmatch(inbox)
	chosen := regexp.MustCompile(`name="sel" value="([^"]+)"`).FindStringSubmatch(inbox)
	if message == nil || chosen == nil {
		t.Fatalf("no message in\n%s", inbox)
	}
	addresses := listedPages(t, strings.NewReplacer("{domain}", domain, "{box}", message[1], "{uid}", message[2], "{token}", "used", "{dmarc}", "1", "{tls}", "1"))
	before := map[string]int{}
	for _, at := range addresses {
		before[at], _, _ = v.Ask(at)
	}

	c.Nodes[1].Kill() // before the leader, so that no successor is elected in between
	c.Nodes[0].Kill()
	last.Wait("saying that it is not ready", func() bool { return !last.Ready() })
	const said = "Nothing can be changed at the moment"
	v.Until("/account", said) // readiness ends before the node gives its leader up
	for _, at := range addresses {
		want := before[at]
		if runsQuery.MatchString(at) {
			want = http.StatusServiceUnavailable
		}
		if status, text, _ := v.Ask(at); status != want || !strings.Contains(text, said) {
			t.Errorf("%s: %d, want %d; says so: %t", at, status, want, strings.Contains(text, said))
		}
	}
	if status, text, _ := v.Ask("/sql/shop?sql=SELECT+*+FROM+item&_consistency=local"); status != http.StatusOK {
		t.Errorf("a local read: %d, want 200\n%s", status, text)
	}
	for path, form := range map[string][]string{
		"/account/app-passwords": {"name", "Laptop", "scope", "", "current", password},
		"/account/sessions/end":  {"id", "others"},
		"/mail/act":              {"do", "flag", "sel", chosen[1]},
		"/sql/shop":              {"sql", "DELETE FROM item", "expected", "120", "commit", "1"},
		"/admin/domains":         {"do", "domain-add", "domain", "second.example"},
	} {
		if status, text, _ := v.Ask(path, form...); status != http.StatusServiceUnavailable || !strings.Contains(text, said) {
			t.Errorf("POST %s: %d; says so: %t", path, status, strings.Contains(text, said))
		}
	}
	if status, text, _ := last.Caller(t).Ask("/login", "address", admin, "password", password); status != http.StatusServiceUnavailable || !strings.Contains(text, said) {
		t.Errorf("log in: %d\n%s", status, text)
	}
}
