package upgrade

import (
	"os"
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/node/datadir"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesLoginsThatChange(t *testing.T) {
	f, original := storagetest.NewFixture(t), datadir.Dir(t.TempDir())
	f.Must(os.WriteFile(original.SettingsFile(), []byte("[listen]\nproxy = ':3128'"), 0o600))
	f.Must(f.SetPasswordCRAM(t.Context(), f.AddAccount("fax@example.org").Address, auth.NoPassword(), []byte("secret")))
	f.Must(f.People.Provision(t.Context(), storage.AccountChange{Address: "bob@example.org", Create: true,
		Verifier: new(auth.NoPassword()), ImportedHash: "$1$salt$hash"}))
	for address, remote := range map[string]string{"ann@example.org": "192.0.2.7", "cron@example.org": "127.0.0.1"} {
		f.Note(storage.JournalEntry{Kind: storage.JournalLogin, Address: address, Remote: remote, Service: "imap", Outcome: "success"})
	}
	f.Must(f.WriteJournal(t.Context()))

	check := &trial{store: f.Store}
	f.Must(check.logins(t.Context(), original))
	want := []string{"'trivet device add'", " as ann@example.org", " for fax@example.org", " of bob@example.org"}
	if !slices.EqualFunc(check.lines, want, strings.HasSuffix) {
		t.Errorf("got %q, want lines that end with %q", check.lines, want)
	}
}
