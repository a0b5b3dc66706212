package test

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

	"trivet/test/powercut"
)

func TestArchiveAndHold(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, "ann@a.example", "law@a.example", "bob@b.example")
	n.mail(peopleStranger, "earlier", "ann@a.example")
	n.mail(peopleStranger, "evidence", "bob@b.example")
	admin, law := n.visitor("admin@"+domain), n.visitor("law@a.example")
	for _, form := range []string{"do=archive-retain&sure=1&domain=a.example&days=2",
		"do=archive-auditor&domain=a.example&address=law@a.example",
		"do=archive-hold&address=bob@b.example&reason=case"} {
		n.has(admin.post("/admin/compliance", form), "200 OK")
	}
	n.run("alias add out@a.example onward@far.example")
	n.mail(peopleStranger, "incoming", "ann@a.example")
	n.mail(peopleStranger, "passing", "out@a.example")
	n.mail("admin@"+domain, "neighbourly", "out@a.example")
	n.run("alias add across@a.example admin@" + domain)
	n.mail(peopleStranger, "crossing", "across@a.example")
	n.mail("ann@a.example", "outgoing", "client@far.example", "blind@far.example")
	n.run("archive retain a.example 0") // shortens no seal
	for _, user := range []string{"ann@a.example", "bob@b.example"} {
		n.has(n.imap(user, password, "SELECT INBOX", `STORE 1:* +FLAGS (\Deleted)`, "EXPUNGE"),
			"1 EXPUNGE")
	}
	n.refuses("account remove bob@b.example", "legal hold")
	n.refuses("account erase bob@b.example", "legal hold")
	n.later(30 * time.Hour)

	n.has(law.post("/archive", "domain=a.example"),
		"earlier", "incoming", "passing", "neighbourly", "crossing", "outgoing",
		"blind@", "!evidence")
	n.run("archive search a.example --account ann@a.example --until 2026-11-22",
		"earlier", "!passing")
	n.run("archive search a.example --since 2026-11-23", `"messages":[]`)
	n.has(law.post("/archive", "domain=a.example&text=BEGINS+incom"), "incoming", "!earlier")
	own := n.value(n.run("archive search a.example --text earlier"), "id")
	other := n.value(n.run("archive search b.example", "evidence"), "id")
	n.has(law.post("/archive/message", "domain=a.example&id="+own), "Subject: earlier")
	n.has(law.post("/archive/message", "domain=a.example&id="+other), "404 ")
	n.has(law.post("/archive/message", "domain=b.example&id="+other), "403 ")
	n.has(admin.post("/archive", "domain=a.example"), "403 ")
	n.has(admin.get("/admin/compliance/a.example"), "law@a.example read message <code>"+own,
		"text=BEGINS", "operator searched")
	n.run("domain administrator a.example ann@a.example")
	n.has(n.visitor("ann@a.example").post("/admin/accounts",
		"do=account-password&address=law@a.example"), "403 ")

	n.later(50 * time.Hour)
	n.until("archive search a.example", `"messages":[]`)
	file := filepath.Join(t.TempDir(), "held.eml")
	n.run("archive read b.example " + other + " " + file)
	raw, err := os.ReadFile(file)
	n.must(err)
	n.has(string(raw), "Subject: evidence")
	n.run("archive release bob@b.example")
	n.until("archive search b.example", `"messages":[]`)
	n.refuses("account erase bob@b.example --removed", "in use")
	n.run("account remove bob@b.example")
	n.run("trace bob@b.example", "delivered")
	n.run("account erase bob@b.example --removed")
	n.has(admin.get("/admin/audit")+admin.get("/admin/trace?q="+peopleStranger), "ann@", "!bob@")
	n.verify()
}

// doctor returns the findings, whatever the exit status.
func (n peopleNode) doctor() string {
	out, err := n.try("", "doctor", "--offline")
	return fmt.Sprint(string(out), err)
}

func TestArchiveSize(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, "ann@a.example")
	n.mail(peopleStranger, "kept", "ann@a.example")
	size := n.value(n.run("archive retain a.example 9"), "bytes")
	n.has(n.imap("ann@a.example", password, "STATUS INBOX (SIZE)"), "(SIZE "+size+")")
	n.has(n.doctor(), "the disk has room for", "!sealed mail")
	n.flags = append(n.flags, "--disk-reserve", "1000000GiB")
	n.later(0)
	n.has(n.doctor(), "sealed mail cannot be deleted")
}

// holding lists the files below a folder that have any of some texts.
func (n peopleNode) holding(files fs.FS, texts ...string) (names string) {
	n.must(fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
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

func (n peopleNode) export(address string) fs.FS {
	file := filepath.Join(n.t.TempDir(), "export.zip")
	n.run("account export " + address + " " + file)
	files, err := zip.OpenReader(file)
	n.must(err)
	n.t.Cleanup(func() { files.Close() })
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
	c := startCluster(t, 3, clusterOptions{flags: []string{"--housekeeping", "200ms",
		"--log-snapshot", "1MiB", "--pack-size", "64KiB", "--scrub-hours", "off"}}, "zelda", "bob")
	n, shelf, noise := peopleNode{c.leader()}, t.TempDir(), erasureNoise()
	const old, zelda = "zelda@" + domain, "zelda.new@" + domain
	traces := []string{"zelda", "diagnosis", string(noise[50_010:50_026])}
	kept := newMail(1, 400_000, "bob@"+domain) // so much that backups would take its pack over
	sendAll(t, n.at("smtp"), 1, []mail{
		{to: old, raw: append(letter(peopleStranger, old, "diagnosis"), noise...)}, kept})
	n.has(n.imap(old, password, "SELECT INBOX"), "1 EXISTS")
	n.run("account rename " + old + " " + zelda)
	n.run("group add team@" + domain + " " + zelda + " bob@" + domain)
	n.run("database create diary --owner " + zelda)
	n.command("", "sql", "-d", "diary", "-c", "CREATE TABLE diagnosis (a text)")
	n.groupware(zelda, "diagnosis")
	n.site(zelda, "diagnosis")
	n.has(n.basic(zelda, "GET", "home.example", "/", ""), "diagnosis")
	n.run("backup " + shelf)

	files := n.export(zelda)
	n.has(n.holding(files, "diagnosis"), "<mail/INBOX/1.eml>", "<databases/diary.sqlite>",
		"<sites/home/", "<calendars/calendar/e.ics>")
	n.has(n.holding(files, strings.Repeat("diagnosis", 7)), "<contacts/contacts/c.vcf>")
	n.has(n.holding(files, "zelda", "team@"), "account.json", "journal.json", "mail_group.json")
	n.has(n.holding(files, "stored_key", kept.token), "!<")
	n.has(n.visitor("admin@"+domain).post("/admin/export", "address="+zelda), "mail/INBOX/1.eml")

	n.refuses("account erase "+zelda, "owns databases")
	n.run("database drop diary --yes")
	n.refuses("account erase "+zelda, "only owner of a site")
	n.run("site remove home")
	n.run("account erase "+zelda+" --reference case-17", `"stage":"bodies"`)
	n.until("database list --dropped", "[]") // housekeeping has run, before the clocks go ahead
	n.refuses("erasure scrub", "no erasure waits")
	n.has(n.holding(os.DirFS(n.data), traces...), "mail.db", "packs/", "raft/")
	n.has(n.holding(os.DirFS(shelf), traces...), "<")
	for _, member := range c.nodes {
		peopleNode{member}.later(11 * time.Minute)
	}
	c.settle()
	for _, member := range c.nodes {
		m := peopleNode{member}
		m.until("erasure list", `"stage":"nodes"`)
		for _, left := range []string{"upgrade-1/state", "upgrade-1/trial", "local/restore"} {
			m.must(os.MkdirAll(filepath.Join(m.data, left), 0o700))
			m.refuses("erasure scrub", "a copy of the state")
			m.must(os.Remove(filepath.Join(m.data, left)))
		}
		m.run("erasure scrub")
		m.has(m.holding(os.DirFS(m.data), traces...), "!<")
	}
	n.run("backup " + shelf)
	n.run("erasure list", `"stage":"backups"`)
	n.run("backup prune " + shelf + " --days 1")
	n.has(n.visitor("admin@"+domain).get("/admin/compliance"), "case-17", "last copy is gone")
	n.has(n.holding(os.DirFS(shelf), traces...), "!<")
	n.kill()
	n.start()
	c.agree()
	n.checkInbox("bob", []mail{kept})
}

func TestScrubByItself(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{flags: []string{"--housekeeping", "200ms",
		"--log-snapshot", "1MiB", "--scrub-hours", "0-24"}}, "zelda", "bob")
	n := peopleNode{c.leader()}
	n.run("account erase zelda@" + domain)
	var mails []mail
	n.wait("all nodes scrubbed", func() bool {
		mails = append(mails, newMail(uint64(len(mails)), 2000, "bob@"+domain))
		sendAll(t, n.at("smtp"), 1, mails[len(mails)-1:])
		return strings.Contains(n.run("erasure list"), `"stage":"gone"`)
	})
	for _, member := range c.nodes {
		n.has(n.holding(os.DirFS(member.data), "zelda"), "!<")
	}
	c.agree()
	n.checkInbox("bob", mails)
}

// The power is cut after an fsync of a scrub has failed, and after a scrub that has cut the log.
func TestScrubAndPowerCut(t *testing.T) {
	t.Parallel()
	disk := powercut.New(t)
	c := startCluster(t, 1, clusterOptions{
		data: func(int) string { return filepath.Join(disk.Dir, "data") },
		flags: []string{"--housekeeping", "200ms", "--log-snapshot", "128KiB",
			"--pack-size", "64KiB", "--scrub-hours", "off"},
	}, "zelda", "bob")
	n := peopleNode{c.nodes[0]}
	sendAll(t, n.at("smtp"), 1, []mail{newMail(9, 30_000, "zelda@"+domain)})
	mails := []mail{newMail(0, 400_000, "bob@"+domain)}
	sendAll(t, n.at("smtp"), 1, mails)
	n.run("account erase zelda@" + domain)
	n.wait("a sealed pack", func() bool {
		packs, _ := filepath.Glob(n.data + "/state/packs/*.db")
		return len(packs) > 1
	})
	n.later(11 * time.Minute)
	n.until("erasure list", `"stage":"nodes"`)
	for i, failing := range []string{"packs/1.db", "packs/2.db", "mail.db", "none"} {
		mails = append(mails, newMail(uint64(i+1), 2000, "bob@"+domain))
		sendAll(t, n.at("smtp"), 1, mails[i+1:])
		disk.FailFsync("data/state/"+failing, 0)
		if _, err := n.try("", "erasure", "scrub"); (err == nil) != (failing == "none") {
			t.Fatalf("with a failing fsync of %s: %v", failing, err)
		}
		n.kill()
		disk.Cut(uint64(i), float64(i%2)/2)
		disk.PowerOn()
		n.start()
		n.checkInbox("bob", mails)
		n.verify()
	}
}
