package cluster

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
	"trivet/test/powercut"
)

func TestArchiveAndHold(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "law@a.example", "bob@b.example")
	n.Mail(harness.Stranger, "earlier", "ann@a.example")
	n.Mail(harness.Stranger, "evidence", "bob@b.example")
	admin, law := n.Visitor("admin@"+domain), n.Visitor("law@a.example")
	for _, form := range []string{"do=archive-retain&sure=1&domain=a.example&days=2",
		"do=archive-auditor&domain=a.example&address=law@a.example",
		"do=archive-hold&address=bob@b.example&reason=case"} {
		n.Has(admin.Post("/admin/compliance", form), "200 OK")
	}
	n.Run("alias add out@a.example onward@far.example")
	n.Mail(harness.Stranger, "incoming", "ann@a.example")
	n.Mail(harness.Stranger, "passing", "out@a.example")
	n.Mail("admin@"+domain, "neighbourly", "out@a.example")
	n.Run("alias add across@a.example admin@" + domain)
	n.Mail(harness.Stranger, "crossing", "across@a.example")
	n.Mail("ann@a.example", "outgoing", "client@far.example", "blind@far.example")
	n.Run("archive retain a.example 0") // shortens no seal
	for _, user := range []string{"ann@a.example", "bob@b.example"} {
		n.Has(n.IMAP(user, password, "SELECT INBOX", `STORE 1:* +FLAGS (\Deleted)`, "EXPUNGE"),
			"1 EXPUNGE")
	}
	n.Refuses("account remove bob@b.example", "legal hold")
	n.Refuses("account erase bob@b.example", "legal hold")
	n.Later(30 * time.Hour)

	n.Has(law.Post("/archive", "domain=a.example"),
		"earlier", "incoming", "passing", "neighbourly", "crossing", "outgoing",
		"blind@", "!evidence")
	n.Run("archive search a.example --account ann@a.example --until 2026-11-22",
		"earlier", "!passing")
	n.Run("archive search a.example --since 2026-11-23", `"messages":[]`)
	n.Has(law.Post("/archive", "domain=a.example&text=BEGINS+incom"), "incoming", "!earlier")
	n.Has(law.Post("/archive", "domain=a.example&text=BLIND@+begins"), "outgoing", "!earlier")
	n.Has(law.Post("/archive", "domain=a.example&text=blind@+absent"), "!outgoing")
	own := n.Value(n.Run("archive search a.example --text earlier"), "id")
	other := n.Value(n.Run("archive search b.example", "evidence"), "id")
	n.Has(law.Post("/archive/message", "domain=a.example&id="+own), "Subject: earlier")
	n.Has(law.Post("/archive/message", "domain=a.example&id="+other), "404 ")
	n.Has(law.Post("/archive/message", "domain=b.example&id="+other), "403 ")
	n.Has(admin.Post("/archive", "domain=a.example"), "403 ")
	n.Has(admin.Get("/admin/compliance/a.example"), "law@a.example read message <code>"+own,
		"text=BEGINS", "operator searched")
	n.Run("domain administrator a.example ann@a.example")
	n.Has(n.Visitor("ann@a.example").Post("/admin/accounts",
		"do=account-password&address=law@a.example"), "403 ")

	n.Later(50 * time.Hour)
	n.Until("archive search a.example", `"messages":[]`)
	file := filepath.Join(t.TempDir(), "held.eml")
	n.Run("archive read b.example " + other + " " + file)
	raw, err := os.ReadFile(file)
	n.Must(err)
	n.Has(string(raw), "Subject: evidence")
	n.Run("archive release bob@b.example")
	n.Until("archive search b.example", `"messages":[]`)
	n.Refuses("account erase bob@b.example --removed", "in use")
	n.Run("account remove bob@b.example")
	n.Run("trace bob@b.example", "delivered")
	n.Run("account erase bob@b.example --removed")
	n.Has(admin.Get("/admin/audit")+admin.Get("/admin/trace?q="+harness.Stranger), "ann@", "!bob@")
	n.Verify()
}

// doctor returns the findings, whatever the exit status.
func doctor(n harness.Office) string {
	out, err := n.Try("", "doctor", "--offline")
	return fmt.Sprint(string(out), err)
}

func TestArchiveSize(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example")
	n.Mail(harness.Stranger, "kept", "ann@a.example")
	size := n.Value(n.Run("archive retain a.example 9"), "bytes")
	n.Has(n.IMAP("ann@a.example", password, "STATUS INBOX (SIZE)"), "(SIZE "+size+")")
	n.Has(doctor(n), "the disk has room for", "!sealed mail")
	n.Flags = append(n.Flags, "--disk-reserve", "1000000GiB")
	n.Later(0)
	n.Has(doctor(n), "sealed mail cannot be deleted")
}

// holding lists the files below a folder that have any of some texts.
func holding(n harness.Office, files fs.FS, texts ...string) (names string) {
	n.Must(fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := fs.ReadFile(files, path)
		for _, text := range texts {
			if bytes.Contains(data, []byte(text)) {
				names += "<" + path + "> "
			}
		}
		if os.IsNotExist(err) {
			return nil
		}
		return err
	}))
	return names
}

func export(n harness.Office, address string) fs.FS {
	file := filepath.Join(n.T.TempDir(), "export.zip")
	n.Run("account export " + address + " " + file)
	files, err := zip.OpenReader(file)
	n.Must(err)
	n.T.Cleanup(func() { files.Close() })
	return files
}

// erasureNoise is text that no compression hides.
func erasureNoise() []byte {
	random, noise := rand.New(rand.NewPCG(1, 2)), make([]byte, 100_000)
	for i := range noise {
		if noise[i] = byte(random.IntN(256)); strings.ContainsRune("\x00\r\n", rune(noise[i])) {
			noise[i] = byte(128 + random.IntN(128))
		}
		if i%500 == 499 {
			copy(noise[i-1:], "\r\n")
		}
	}
	return noise
}

func TestErasureLeavesNoByte(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--housekeeping", "200ms",
		"--log-snapshot", "1MiB", "--pack-size", "64KiB", "--scrub-hours", "off"}}, "zelda", "bob")
	n, shelf, noise := harness.Office{Node: c.Leader()}, t.TempDir(), erasureNoise()
	const old, zelda = "zelda@" + domain, "zelda.new@" + domain
	traces := []string{"zelda", "diagnosis", string(noise[50_010:50_026])}
	kept := harness.NewMail(1, 400_000, "bob@"+domain) // so much that backups would take its pack over
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{
		{To: old, Raw: append(harness.PlainMessage(harness.Stranger, old, "diagnosis"), noise...)}, kept})
	n.Has(n.IMAP(old, password, "SELECT INBOX"), "1 EXISTS")
	n.Run("account rename " + old + " " + zelda)
	n.Run("group add team@" + domain + " " + zelda + " bob@" + domain)
	n.Run("database add --dialect auto diary --owner " + zelda)
	n.Command("", "sql", "-d", "diary", "-c", "CREATE TABLE diagnosis (a text)")
	n.Groupware(zelda, "diagnosis")
	n.Site(zelda, "diagnosis")
	n.Has(n.Basic(zelda, "GET", "home.example", "/", ""), "diagnosis")
	n.Run("backup " + shelf)

	files := export(n, zelda)
	n.Has(holding(n, files, "diagnosis"), "<mail/INBOX/1.eml>", "<databases/diary.sqlite>",
		"<sites/home/", "<calendars/calendar/e.ics>")
	n.Has(holding(n, files, strings.Repeat("diagnosis", 7)), "<contacts/contacts/c.vcf>")
	n.Has(holding(n, files, "zelda", "team@"), "account.json", "journal.json", "mail_group.json")
	n.Has(holding(n, files, "stored_key", kept.Token), "!<")
	n.Has(n.Visitor("admin@"+domain).Post("/admin/export", "address="+zelda), "mail/INBOX/1.eml")

	n.Refuses("account erase "+zelda, "owns databases")
	n.Run("database drop diary --yes")
	n.Refuses("account erase "+zelda, "only owner of a site")
	n.Run("site remove home")
	n.Run("account erase "+zelda+" --reference case-17", `"stage":"bodies"`)
	n.Until("database list --dropped", "[]") // housekeeping has run, before the clocks go ahead
	n.Refuses("erasure scrub", "no erasure waits")
	n.Has(holding(n, os.DirFS(n.Data), traces...), "mail.db", "packs/", "raft/")
	n.Has(holding(n, os.DirFS(shelf), traces...), "<")
	for _, member := range c.Nodes {
		harness.Office{Node: member}.Later(11 * time.Minute)
	}
	c.Settle()
	for _, member := range c.Nodes {
		m := harness.Office{Node: member}
		m.Until("erasure list", `"stage":"nodes"`)
		for _, left := range []string{"upgrade-1/state", "upgrade-1/trial", "local/restore"} {
			m.Must(os.MkdirAll(filepath.Join(m.Data, left), 0o700))
			m.Refuses("erasure scrub", "a copy of the state")
			m.Must(os.Remove(filepath.Join(m.Data, left)))
		}
		m.Run("erasure scrub")
		m.Has(holding(m, os.DirFS(m.Data), traces...), "!<")
	}
	n.Run("backup " + shelf)
	n.Run("erasure list", `"stage":"backups"`)
	n.Run("backup prune " + shelf + " --days 1")
	n.Has(n.Visitor("admin@"+domain).Get("/admin/compliance"), "case-17", "last copy is gone")
	n.Has(holding(n, os.DirFS(shelf), traces...), "!<")
	n.Kill()
	n.Start()
	c.Agree()
	n.CheckInbox("bob", []harness.Mail{kept})
}

func TestScrubByItself(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--housekeeping", "200ms",
		"--log-snapshot", "1MiB", "--scrub-hours", "0-24"}}, "zelda", "bob")
	n := harness.Office{Node: c.Leader()}
	n.Run("account erase zelda@" + domain)
	var mails []harness.Mail
	n.Wait("all nodes scrubbed", func() bool {
		mails = append(mails, harness.NewMail(uint64(len(mails)), 2000, "bob@"+domain))
		harness.SendAll(t, n.At("smtp"), 1, mails[len(mails)-1:])
		return strings.Contains(n.Run("erasure list"), `"stage":"gone"`)
	})
	for _, member := range c.Nodes {
		n.Has(holding(n, os.DirFS(member.Data), "zelda"), "!<")
	}
	c.Agree()
	n.CheckInbox("bob", mails)
}

// The power is cut after an fsync of a scrub has failed, and after a scrub that has cut the log.
func TestScrubAndPowerCut(t *testing.T) {
	t.Parallel()
	disk := powercut.New(t)
	c := harness.StartCluster(t, 1, harness.ClusterOptions{
		Data: func(int) string { return filepath.Join(disk.Dir, "data") },
		Flags: []string{"--housekeeping", "200ms", "--log-snapshot", "128KiB",
			"--pack-size", "64KiB", "--scrub-hours", "off"},
	}, "zelda", "bob")
	n := harness.Office{Node: c.Nodes[0]}
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{harness.NewMail(9, 30_000, "zelda@"+domain)})
	mails := []harness.Mail{harness.NewMail(0, 400_000, "bob@"+domain)}
	harness.SendAll(t, n.At("smtp"), 1, mails)
	n.Run("account erase zelda@" + domain)
	n.Wait("a sealed pack", func() bool {
		packs, _ := filepath.Glob(n.Data + "/state/packs/*.db")
		return len(packs) > 1
	})
	n.Later(11 * time.Minute)
	n.Until("erasure list", `"stage":"nodes"`)
	for i, failing := range []string{"packs/1.db", "packs/2.db", "mail.db", "none"} {
		mails = append(mails, harness.NewMail(uint64(i+1), 2000, "bob@"+domain))
		harness.SendAll(t, n.At("smtp"), 1, mails[i+1:])
		disk.FailFsync("data/state/"+failing, 0)
		if _, err := n.Try("", "erasure", "scrub"); (err == nil) != (failing == "none") {
			t.Fatalf("with a failing fsync of %s: %v", failing, err)
		}
		n.Kill()
		disk.Cut(uint64(i), float64(i%2)/2)
		disk.PowerOn()
		n.Start()
		n.CheckInbox("bob", mails)
		n.Verify()
	}
}
