package archive

import (
	"net/http"
	"strings"
	"testing"

	"trivet/storage/storagetest"
	"trivet/web"
	"trivet/web/internal/formtest"
)

func TestRefusedSearchKeepsItsForm(t *testing.T) {
	site := formtest.NewSite(t, func(f *storagetest.Fixture, shell *web.Shell) { f.Must(Mount(shell, f.Store)) })
	law := site.LogIn("law@example.org")
	site.Must(site.Archive.SetRetention(t.Context(), "example.org", 30))
	site.Must(site.Archive.SetAuditor(t.Context(), "example.org", law.Account.Address, false))

	page := law.Open("/archive").Type("text", "invoice", "since", "yesterday").Click("Find").Says("a date as 2026-01-31")
	if page.Status != http.StatusBadRequest || !strings.Contains(page.Body, `value="invoice"`) {
		t.Errorf("got %d, want 400 and the typed words in:\n%s", page.Status, page.Body)
	}

	if page = page.Type("since", "2026-01-31").Click("Find"); page.Status != http.StatusOK {
		t.Errorf("the corrected search: got %d, want 200", page.Status)
	}
}
