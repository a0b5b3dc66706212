package web

import (
	"fmt"
	"html"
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
	node, _ := harness.NewTLSNode(t, "--resolver", "off")
	n := harness.Office{Node: node}
	v := n.Visitor("admin@" + domain)
	const path = "/admin/addresses/alias/abuse@" + domain
	form := stampedForm(t, v.Get(path), "alias-set") + "&address=abuse@" + domain
	statuses := make([]int, 8)
	var saves sync.WaitGroup
	for i := range statuses {
		saves.Go(func() {
			body := strings.NewReader(fmt.Sprintf("%s&targets=to%d@far.example", form, i))
			r, err := v.Client.Post(v.URL(path), "application/x-www-form-urlencoded", body)
			if err != nil {
				t.Error(err)
				return
			}
			r.Body.Close()
			statuses[i] = r.StatusCode
		})
	}
	saves.Wait()
	var accepted []int
	for i, status := range statuses {
		if status != http.StatusConflict {
			accepted = append(accepted, i)
		}
	}
	if len(accepted) != 1 {
		t.Fatalf("the saves were answered with %v", statuses)
	}
	n.Has(v.Get(path), fmt.Sprintf("to%d@far.example", accepted[0]))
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
