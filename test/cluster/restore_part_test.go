package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestRestoreMissing(t *testing.T) {
	t.Parallel()
	const ann = "ann@a.example"
	n, to := harness.NewOffice(t, ann), t.TempDir()
	imap := func(commands ...string) string { return n.Has(n.IMAP(ann, password, commands...), "! NO ", "! BAD ") }
	for _, subject := range []string{"kept", "moved", "lost", "plan", "tax"} {
		n.Mail(harness.Stranger, subject, ann)
	}
	imap("CREATE Work/Tax", "SELECT INBOX", "UID MOVE 4 Work", "UID MOVE 5 Work/Tax", "UID COPY 1 Archive",
		`UID STORE 3 +FLAGS (\Flagged \Deleted urgent)`)
	n.Groupware(ann, "x")
	n.BackUp(to)
	empty := []string{`STORE 1:* +FLAGS (\Deleted)`, "CLOSE"}
	imap("SELECT INBOX", "UID MOVE 2 Trash", "EXPUNGE", "DELETE Work/Tax", "RENAME Work Job")
	imap(append([]string{"SELECT Job"}, empty...)...)
	imap(append([]string{"SELECT Archive"}, empty...)...)
	event, card := "/dav/calendars/"+ann+"/calendar/e.ics", "/dav/addressbooks/"+ann+"/contacts/c.vcf"
	n.Has(n.Basic(ann, "DELETE", "", event, "")+n.Basic(ann, "DELETE", "", card, ""), "204 ")

	restore := "restore " + to + " --account " + ann
	n.Refuses(restore+" --folder Wor", "not found")
	n.Refuses(restore+" --calendar contacts", "not found")
	n.Refuses("restore "+to+" --missing", "need --account")
	n.Run(restore+" --folder Job", "!objects")
	n.Run(restore+" --calendar calendar", `"objects":1`)
	n.Subjects(ann, "INBOX:kept Job:plan Trash:moved Work/Tax:tax")
	n.Run(restore+" --address-book contacts", `"objects":1`)

	const all = "Archive:kept INBOX:kept INBOX:lost Job:plan Trash:moved Work/Tax:tax"
	n.Run(restore+" --missing", `"found":6,"messages":2,"already":4`, `now in \"Trash\"`, "!objects")
	n.Subjects(ann, all)
	n.Has(imap("SELECT INBOX", "SEARCH FLAGGED UNDELETED KEYWORD urgent"), "SEARCH 2")
	n.Run(restore+" --missing", `"found":6,"messages":0`)
	imap(append([]string{"SELECT INBOX"}, empty...)...)
	n.Run(restore + " --missing")
	n.Run(restore + " --folder Work/Tax --into Z")
	n.Subjects(ann, all+" Z/Work/Tax:tax")
}

func TestSpamNamesJunkUnlessAFolderHasThatName(t *testing.T) {
	t.Parallel()
	const ann = "ann@a.example"
	n := harness.NewOffice(t, ann)
	imap := func(commands ...string) { n.Has(n.IMAP(ann, password, commands...), "! NO ", "! BAD ") }
	restoreAndExport := func(into, wantExported string) {
		backup := t.TempDir()
		n.BackUp(backup)
		n.Run("restore " + backup + " --account " + ann + " --folder Spam --into " + into)
		n.Run("export mbox "+t.TempDir()+"/out --account "+ann+" --mailbox Spam", `"mailbox":"`+wantExported+`"`)
	}
	n.Mail(harness.Stranger, "prize", ann)
	n.Mail(harness.Stranger, "recipe", ann)

	imap("SELECT INBOX", "UID MOVE 1 Junk")
	restoreAndExport("A", "Junk")
	n.Subjects(ann, "A/Junk:prize INBOX:recipe Junk:prize")

	imap("CREATE Spam", "SELECT INBOX", "UID MOVE 2 Spam")
	restoreAndExport("B", "Spam")
	n.Subjects(ann, "A/Junk:prize B/Spam:recipe Junk:prize Spam:recipe")

	backup := t.TempDir()
	n.BackUp(backup)
	n.Refuses("restore "+backup+" --account "+ann+" --folder spam", "not found")
	n.Refuses("export mbox "+t.TempDir()+"/out --account "+ann+" --mailbox spam", "no such folder")
}

func TestRestoreByIdentity(t *testing.T) {
	t.Parallel()
	const ann, anna, bob = "ann@a.example", "anna@a.example", "bob@a.example"
	n, to := harness.NewOffice(t, ann, bob), t.TempDir()
	n.Mail(harness.Stranger, "private", ann)
	n.Mail(harness.Stranger, "bobs", bob)
	n.Run("database add --dialect auto diary --owner " + ann)
	n.Run("database add --dialect auto shop --owner " + bob)
	n.BackUp(to)
	restore := "restore " + to

	n.Run("account rename " + ann + " " + anna)
	n.Run(restore + " --into A --account " + ann)
	n.Run("alias remove " + ann)
	n.Run(restore + " --into B --account " + ann)
	n.Run("account add --password-stdin " + ann)
	n.Run(restore + " --into C --account " + anna)
	n.Refuses(restore+" --account "+ann, "is now "+anna)
	n.Subjects(anna, "A/INBOX:private B/INBOX:private C/INBOX:private INBOX:private")
	n.Subjects(ann, "")
	n.Run("database drop diary --yes")
	n.Run("database restore diary --as notes")
	n.Run(restore + " --database notes --as copy")
	n.Run("database list", `"name":"copy","owner":"`+anna)

	n.Run("database drop shop --yes")
	n.Run("account remove " + bob)
	n.Run("account add --password-stdin " + bob)
	n.Refuses(restore+" --account "+bob, "--to")
	n.Refuses(restore+" --database shop", "--to")
	n.Run(restore + " --missing --account " + bob + " --to " + bob)
	n.Subjects(bob, "INBOX:bobs")
	n.Run(restore + " --database shop --to " + ann)
	n.Run("database list", `"name":"shop","owner":"`+ann)

	n.Run("database drop notes --yes")
	n.Run("database drop copy --yes")
	n.Run("account erase " + anna)
	n.Refuses(restore+" --account "+ann+" --to "+bob, "erased")
	n.Refuses(restore+" --database diary --to "+bob, "erased")

	other := harness.NewOffice(t, bob, ann) // its accounts may have each other's IDs
	other.Run(restore+" --missing --account "+ann, "another cluster")
	other.Subjects(ann, "INBOX:private")
}

// deployCounter deploys an application that counts its visits, and shows a variable.
func deployCounter(n harness.Office, version string) {
	dir := n.T.TempDir()
	n.Must(os.Mkdir(filepath.Join(dir, "migrations"), 0o700))
	for name, text := range map[string]string{
		"migrations/001.sql": "CREATE TABLE visit (n INTEGER)",
		"app.js": fmt.Sprintf(`export default { async fetch(request, env) {
			await env.DB.prepare("INSERT INTO visit VALUES (1)").run()
			const n = await env.DB.prepare("SELECT count(*) AS n FROM visit").first("n")
			return new Response(%q + " " + env.WORD + " " + n) } }`, version),
	} {
		n.Must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	n.Run("site deploy home " + dir)
}

func TestRestoreSite(t *testing.T) {
	t.Parallel()
	const ann, anna, database = "ann@a.example", "anna@a.example", "site_home_production"
	n, to := harness.NewOffice(t, ann), t.TempDir()
	visit := func(user, want string) {
		t.Helper()
		n.Has(n.Basic(user, "GET", "home.example", "/", ""), want)
	}
	n.Run("site add home --host home.example --allow " + ann + ",domain:b.example")
	n.Run("site grant home " + ann + " owner")
	deployCounter(n, "old")
	n.Run("site set home WORD=hello")
	visit(ann, "old hello 1")
	n.BackUp(to)
	restore := "restore " + to + " --site home"

	deployCounter(n, "new")
	visit(ann, "new hello 2")
	n.Run(restore, "serves deployment 1")
	visit(ann, "old hello 3")

	n.Run("site remove home")
	n.Run("database restore " + database + " --as latest")
	n.Run("account rename " + ann + " " + anna)
	n.Run("alias remove " + ann)
	n.Run("account add --password-stdin " + ann)
	n.Run(restore)
	visit(anna, "old hello 4")
	visit(ann, "403 ")

	n.Run("site remove home")
	n.Run(restore)
	n.Run(restore, "serves deployment 1")
	visit(anna, "old hello 2")
	n.Refuses("site attach home "+database+" --on staging", "uses it already")

	n.Run("site remove home")
	n.Run("site add home --host home.example")
	n.Refuses(restore, "another site has its name")
	n.Run("database restore " + database)
	n.Run("site attach home " + database)
	deployCounter(n, "again")
	visit(ann, "again undefined 3")

	n.Run("site remove home")
	n.Run("account erase " + anna)
	n.Refuses(restore, "erased")
	n.Refuses("restore "+to+" --database "+database, "erased")
	n.Verify()
}

func TestRestoredSiteStaysPrivate(t *testing.T) {
	t.Parallel()
	n, to, dir := harness.Office{Node: harness.NewNode(t)}, t.TempDir(), t.TempDir()
	n.Must(os.WriteFile(filepath.Join(dir, "index.html"), []byte("draft"), 0o600))
	n.Run("site add home --host home.example")
	n.Run("site configure home --public=false")
	n.Run("site deploy home " + dir + " --to staging")
	n.BackUp(to)
	n.Run("site remove home")
	n.Run("restore "+to+" --site home", "staging serves")
	n.Run("site configure home --host moved.example")
	n.Run("restore " + to + " --site home")
	n.Run("site show home", `!"public":true`, "moved.example", "staging.home.example")
	n.Has(n.Basic("admin@"+domain, "GET", "staging.home.example", "/", ""), "draft")
}

func TestRestoreSiteWithIncompleteDatabase(t *testing.T) {
	t.Parallel()
	const database = "site_home_production"
	n, to := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	n.Run("site add home --host home.example")
	deployCounter(n, "old")
	n.Command("", "sql", "-d", database, "-c",
		"CREATE VIRTUAL TABLE words USING fts5(a, content=''); INSERT INTO words VALUES ('lost')")
	n.BackUp(to)
	n.Run("site remove home")

	restore := "restore " + to + " --site home"
	out, err := n.Try("", strings.Fields(restore)...)
	n.Has(string(out), "roles, tokens")
	n.Has(fmt.Sprint(err), "words", "trivet site attach home "+database)
	n.Refuses(restore, "incomplete copy")
	n.Run("site attach home " + database)
	n.Run(restore, "roles, tokens", "serves deployment 1")
}
