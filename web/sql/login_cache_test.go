package sql

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/storage"
)

// A login is cached for later requests, but only while its password is valid.
func TestPasswordOfEachRequest(t *testing.T) {
	f := newFixture(t)
	query := func(password string) int {
		t.Helper()
		r, err := http.NewRequest(http.MethodGet, f.URL+"/db/query?q=SELECT+1", nil) // of the only database
		if err != nil {
			t.Fatal(err)
		}

		r.SetBasicAuth("ann@example.org", password)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}

		response.Body.Close()
		return response.StatusCode
	}

	expect := func(status int, password string) {
		t.Helper()
		for range 2 {
			if got := query(password); got != status {
				t.Errorf("%q: status %d, want %d", password, got, status)
			}
		}
	}

	expect(http.StatusOK, "secret word")
	expect(http.StatusUnauthorized, "secret wor")
	if len(f.server.logins.logins) != 1 {
		t.Errorf("%d logins are remembered, want 1", len(f.server.logins.logins))
	}

	verifier, err := auth.NewVerifier("another word")
	if err != nil {
		t.Fatal(err)
	}
	if err := f.store.SetPassword(t.Context(), "ann@example.org", verifier); err != nil {
		t.Fatal(err)
	}

	expect(http.StatusUnauthorized, "secret word")
	expect(http.StatusOK, "another word")
	if err := f.store.SetDisabled(t.Context(), "ann@example.org", true); err != nil {
		t.Fatal(err)
	}

	expect(http.StatusUnauthorized, "another word")
	if err := f.store.SetDisabled(t.Context(), "ann@example.org", false); err != nil {
		t.Fatal(err)
	}

	expect(http.StatusOK, "another word")
	if _, err := f.store.CreateDatabase(t.Context(), "second", "ann@example.org", 0); err != nil {
		t.Fatal(err)
	}
	expect(http.StatusNotFound, "another word") // which of the two?
}

// A request that names no database uses the one in the login, or the account's only one. The response reveals no
// other database.
func TestDatabaseOfTheLogin(t *testing.T) {
	f := newFixture(t)
	verifier, err := auth.NewVerifier("secret word")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.store.CreateAccount(t.Context(), storage.NewAccount{Address: "bob@example.org", Verifier: verifier}); err != nil {
		t.Fatal(err)
	}

	ask := func(login string, status int, want string) {
		t.Helper()
		r, err := http.NewRequest(http.MethodPost, f.URL+"/db/request", strings.NewReader(`["SELECT name FROM pragma_table_list WHERE name = 'mine'"]`))
		if err != nil {
			t.Fatal(err)
		}

		r.SetBasicAuth(login, "secret word")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()

		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != status || !strings.Contains(string(body), want) || strings.Contains(string(body), "shop") {
			t.Errorf("%s: got %d %s, %v, want %d with %q and no mention of shop", login, response.StatusCode, body, err, status, want)
		}
	}

	ask("ann@example.org", http.StatusOK, `"results"`)
	ask("bob@example.org", http.StatusNotFound, "say which database")
	if _, err := f.store.CreateDatabase(t.Context(), "notes", "bob@example.org", 0); err != nil {
		t.Fatal(err)
	}

	notes, err := f.store.OpenSQL(t.Context(), storage.SQLUser{Operator: true}, "notes", storage.ConsistencyLocal)
	if err != nil {
		t.Fatal(err)
	}
	defer notes.Close()

	if _, _, err := notes.Run(t.Context(), storage.SQLStatement{SQL: "CREATE TABLE mine (a)"}, &storage.SQLRows{}); err != nil {
		t.Fatal(err)
	}
	if status, body := f.post("/db/execute?db=notes", `["CREATE TABLE mine (a)"]`); status != http.StatusNotFound {
		t.Errorf("ann: %d %s, want %v", status, body, http.StatusNotFound)
	}

	ask("bob@example.org", http.StatusOK, `"mine"`)
	if _, err := f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "read"); err != nil {
		t.Fatal(err)
	}

	ask("bob@example.org", http.StatusNotFound, "say which database")
	ask("bob@example.org/notes", http.StatusOK, `"mine"`)
	ask("bob@example.org/nowhere", http.StatusNotFound, "nowhere")
}

// A starting node must not report a wrong password, or the client would ask its user for another.
func TestLoginWhileStarting(t *testing.T) {
	f := newFixture(t)
	f.server.auth = func() *auth.Authenticator { return nil }

	r, err := http.NewRequest(http.MethodGet, f.URL+"/db/query?q=SELECT+1", nil)
	if err != nil {
		t.Fatal(err)
	}

	r.SetBasicAuth("ann@example.org", "secret word")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}

	response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("status %d, want %v", response.StatusCode, http.StatusServiceUnavailable)
	}
}
