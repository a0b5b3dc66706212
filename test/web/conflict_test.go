package web

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"trivet/test/internal/harness"
)

// stampedForm returns the encoded hidden fields of the form for an action of the administration.
func stampedForm(t *testing.T, page, action string) string {
	t.Helper()
	found := regexp.MustCompile(`name="_seen" value="([^"]*)"[^>]*>\s*<input[^>]*value="` + action + `"`).FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("the form %s has no stamp in %s", action, page)
	}
	return url.Values{"do": {action}, "_seen": {html.UnescapeString(found[1])}}.Encode()
}

func TestOneOfSimultaneousSavesWins(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.ClusterOptions{Flags: []string{"--resolver", "off"}})
	n := harness.Office{Node: c.Nodes[0]}
	v := n.Visitor("admin@" + domain)
	const path = "/admin/addresses/alias/abuse@" + domain
	form := stampedForm(t, v.Get(path), "alias-set") + "&address=abuse@" + domain
	c.Settle()                                                       // both nodes know the session
	v.Read(v.Client.Get(harness.Office{Node: c.Nodes[1]}.URL(path))) // and have parsed the template
	statuses := make([]int, 8)
	var saves sync.WaitGroup
	for i := range statuses {
		saves.Go(func() {
			body := strings.NewReader(fmt.Sprintf("%s&targets=to%d@far.example", form, i))
			at := harness.Office{Node: c.Nodes[i%2]}
			r, err := v.Client.Post(at.URL(path), "application/x-www-form-urlencoded", body)
			if err != nil {
				t.Error(err)
				return
			}
			defer r.Body.Close()
			if page, err := io.ReadAll(r.Body); err != nil || strings.Contains(string(page), "check condition") {
				t.Errorf("save %d was not repeated: %s, %v", i, page, err)
			}
			statuses[i] = r.StatusCode
		})
	}
	saves.Wait()
	t.Logf("the saves were answered with %v", statuses)
	c.Settle()
	stored := v.Get(path)
	for i, status := range statuses {
		want := http.StatusConflict
		if strings.Contains(stored, fmt.Sprintf("to%d@far.example", i)) {
			want = http.StatusOK
		}
		if status != want && status != http.StatusServiceUnavailable { // an election leaves the outcome open
			t.Errorf("save %d: got %d, want %d", i, status, want)
		}
	}
	n.Has(stored, "@far.example")
}

// A form beside the result of an action conflicts with the changes of others, and only with those.
func TestConflictsAfterAResult(t *testing.T) {
	t.Parallel()
	node, _ := harness.NewTLSNode(t, "--resolver", "off")
	n := harness.Office{Node: node}
	v := n.Visitor("admin@" + domain)

	tier := "&after=90d&where=" + t.TempDir()
	page := v.Post("/admin/storage", "do=tier-set&cache=5.0"+tier) // stored as 5
	n.Has(v.Post("/admin/storage", stampedForm(t, page, "tier-set")+"&cache=6"+tier), "200 OK")

	form := stampedForm(t, v.Post("/admin/backups", "do=backup-key"), "backup-set") + "&days=1&where=" + t.TempDir()
	n.Has(v.Post("/admin/backups", form+"&hours=5&recipients=mistyped"), `data-field="recipients"`, "!Changed elsewhere")
	n.Has(v.Post("/admin/backups", form+"&hours=5"), "200 OK")
	n.Has(v.Post("/admin/backups", form+"&hours=6"), "Changed elsewhere to: 5")
}

func TestRefusalsAreTranslatedBesideTheirField(t *testing.T) {
	t.Parallel()
	node, _ := harness.NewTLSNode(t, "--resolver", "off")
	n := harness.Office{Node: node}
	v := n.Visitor("admin@" + domain)
	v.Post("/language", "language=de")
	for _, c := range []struct{ page, form, field, text string }{
		{"/admin/alerts", "do=alert-set&every=1m&mute=nothing", "mute", "Die Warnungsart"},
		{"/admin/addresses", "do=alias-add&targets=bob&address=info@" + domain, "targets", "Schreiben Sie"},
		{"/admin/relay", "do=secondary-add&domain=" + domain, "domain", "Die Domain wird hier"},
		{"/admin/databases", "do=database-create&name=shop&owner=nobody@" + domain, "owner", "Es gibt kein Konto"},
		{"/admin/settings", "do=settings-try&text=two+words", "text", "Zeile 1"},
		{"/calendar/settings", "do=subscribe&feed=holidays", "feed", "Geben Sie eine URL"},
	} {
		n.Has(v.Post(c.page, c.form), `data-field="`+c.field+`">`+c.text)
	}
}

func TestPolicyFormNoticesACommand(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t)
	v := n.Visitor("admin@" + domain)
	form := func() string {
		return stampedForm(t, v.Get("/admin/settings"), "user-policy") + "&empty-trash-after="
	}

	n.Has(v.Post("/admin/settings", form()+"720h&submission-messages=77&max-message-size=50MiB"), "200 OK", "Saved.", "!admin.done")
	n.Run("settings export", "720h", "submission-messages = '77'", "!max-message-size")
	n.Has(v.Post("/admin/settings", form()+"720h&max-message-size=25"), "A limit of 25 bytes", `value="25"`)

	outdated := form()
	n.Run("policy set empty-trash-after 48h")
	n.Has(v.Post("/admin/settings", outdated+"24h"), "Changed elsewhere to: 48h")
}
