package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func atFlag(t time.Time) string { return " --at " + t.Format(time.RFC3339) }

func inDatabase(n harness.Office, name, sql string, wanted ...string) {
	n.T.Helper()
	n.Has(string(n.Command("", "sql", "-d", name, "-c", sql)), wanted...)
}

// replace destroys all nodes, and prepares an empty directory for a restore.
func replace(c *harness.Cluster) harness.Office {
	for _, n := range c.Nodes {
		n.Signal(os.Kill)
	}
	for _, n := range c.Nodes {
		n.Kill()
		harness.Office{Node: n}.Must(os.RemoveAll(n.Data))
	}
	n := &harness.Node{T: c.T, Data: filepath.Join(c.T.TempDir(), "data"), Listen: harness.UsualListeners(c.T)}
	return harness.Office{Node: n}
}

func TestContinuousBackupOnThreeNodes(t *testing.T) {
	t.Parallel()
	const ann, rows = "ann@" + domain, "SELECT '(' || group_concat(a, ' ') || ')' FROM t"
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--housekeeping", "500ms", "--pack-size", "64KiB",
		"--log-keep", "64KiB", "--log-snapshot", "128KiB"}}, "ann")
	n, to, mails := harness.Office{Node: c.Leader()}, t.TempDir(), harness.MailsTo("ann", 6, 200_000)
	create := func(name string) {
		n.Run("database add --dialect auto " + name)
		inDatabase(n, name, "CREATE TABLE t (a text); INSERT INTO t VALUES ('one')")
	}
	create("shop")
	create("dropped")
	harness.SendAll(t, n.At("smtp"), 1, mails[:2])
	n.Run("backup schedule " + to + " --continuous")
	n.Until("backup schedule", `"from"`)
	n.Run("backup schedule --every 12h", `"continuous":true`)

	// The leader dies during an outage of the destination, which only the others' logs can bridge.
	blocked := filepath.Join(to, "tmp")
	n.Wait("cut off", func() bool { return os.Remove(blocked) == nil && os.WriteFile(blocked, nil, 0o600) == nil })
	harness.SendAll(t, n.At("smtp"), 1, mails[2:5])
	n.Kill()
	n.Must(c.Offer(mails[5], 0)) // needs a new leader
	n.Must(os.Remove(blocked))
	n.Start()
	c.Settle()
	create("late")
	for _, name := range []string{"shop", "dropped", "late"} {
		inDatabase(n, name, "INSERT INTO t VALUES ('two')")
	}
	good := harness.Office{Node: c.Leader()}.ShippedSecond()
	n.Has(n.IMAP(ann, password, "SELECT INBOX", `STORE 2:5 +FLAGS (\Deleted)`, "EXPUNGE"), "2 EXPUNGE")
	inDatabase(n, "shop", "DELETE FROM t")
	n.Run("database drop dropped --yes")

	restore := "restore " + to + atFlag(good)
	n.Run(restore+" --missing --account "+ann, `"messages":4`)
	for _, name := range []string{"shop", "dropped", "late"} {
		n.Run(restore + " --database " + name + " --as old_" + name)
		inDatabase(n, "old_"+name, rows, "(one two)")
	}
	n.Run("restore " + to + " --database shop --as of_backup")
	inDatabase(n, "of_backup", rows, "(one)")
	n.Refuses("restore "+to+atFlag(good.Add(time.Hour))+" --database shop --as x", "the log covers")
	n.Has(doctor(n), "any second from")
	c.Agree()
	c.Leader().CheckInbox("ann", mails)

	n = replace(c)
	n.Run(restore + " --listen " + n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.CheckInbox("ann", mails)
	n.Run("backup schedule " + to + " --continuous")
	n.Until("backup schedule", `"from"`)
	inDatabase(n, "shop", "INSERT INTO t VALUES ('three')")
	n.Run("restore " + to + atFlag(n.ShippedSecond()) + " --database shop --as after")
	inDatabase(n, "after", rows, "(one two three)")
	n.Run(restore + " --database shop --as before")
	inDatabase(n, "before", rows, "(one two)")
	if found := n.Run("backup verify " + to); strings.Count(found, "first_index") != 2 {
		t.Errorf("want one range before the restore and one after it: %s", found)
	}
	n.Stop()
	segments, err := filepath.Glob(filepath.Join(to, "log", n.Value(n.Run("backup list "+to), "lineage"), "*", "*"))
	n.Must(err)
	for _, path := range segments[1 : len(segments)-1] {
		n.Must(os.Remove(path))
	}
	n.Refuses("backup verify "+to, "the log has a gap")
}

func TestRestoreInTheConsole(t *testing.T) {
	t.Parallel()
	const ann, bob, page = "ann@a.example", "bob@a.example", "/sql/shop/restore"
	n, file := harness.NewOffice(t, ann, bob), filepath.Join(t.TempDir(), "key")
	owner, other, admin := n.Visitor(ann), n.Visitor(bob), n.Visitor("admin@"+domain)
	n.Run("database add shop --dialect postgresql --owner " + ann)
	n.Run("database grant shop " + bob + " write")
	n.Has(owner.Get(page), "needs continuous backup")
	n.Has(admin.Post("/admin/backups", "do=backup-set&hours=24&days=7&continuous=1&where="+t.TempDir()+
		"&recipients="+n.Value(n.Run("backup key "+file), "recipient")), "200 ")
	n.Until("backup schedule", `"from"`)
	inDatabase(n, "shop", "CREATE TABLE t (a text); INSERT INTO t VALUES ('precious')")
	good := n.ShippedSecond()
	inDatabase(n, "shop", "DELETE FROM t")
	n.Has(admin.Get("/admin/backups"), "Any second from")
	n.Has(admin.Get("/metrics"), "restorable_from_timestamp_seconds 1.", "restorable_until_timestamp_seconds 1.")

	key, err := os.ReadFile(file)
	n.Must(err)
	at, name := "at="+good.Format("2006-01-02T15:04:05"), "shop_"+good.Format("20060102_150405")
	form := at + "&identity=" + string(key)
	copies := func(v harness.Visitor, path, want string) {
		t.Helper()
		n.Has(v.Post(path, form), "!400 Bad", "!404 Not")
		n.Wait("done with the copy", func() bool { return !strings.Contains(v.Get(path), "Check again") })
		n.Has(v.Get(path), want)
	}
	n.Has(owner.Get("/sql/shop"), page)
	n.Has(other.Get(page), "404 ")
	n.Has(other.Post(page, form), "404 ")
	n.Has(owner.Post(page, at), "Enter their secret key")
	n.Has(owner.Post(page, "at=2001-01-01T10:00"), "within the range")
	n.Run("database grant shop " + bob + " own")
	copies(other, page, "did not own it at that time")
	copies(owner, page, "The copy is ready")
	n.Has(owner.Get("/sql/"+name+"?sql=SELECT+*+FROM+t"), "precious")
	n.Has(owner.Post(page, form), "exists already")

	n.Run("database drop " + name + " --yes")
	for i := range 3 {
		n.Run(fmt.Sprintf("database add --dialect auto shop_20010101_00000%d --owner %s", i, ann))
	}
	n.Has(owner.Post(page, form), "3 restored copies")
	copies(admin, page, "The copy is ready")
	n.Has(owner.Get("/sql/"+name), "200 ")
	admin.Post("/admin/backups", "do=backup-restore&what=database&name=shop&into=by_admin&"+form)
	n.Wait("restored", func() bool { return strings.Contains(admin.Get("/admin/backups"), "/databases/by_admin") })
	inDatabase(n, "by_admin", "SELECT a FROM t", "precious")

	n.Run("database drop shop --yes")
	n.Run("database drop " + name + " --yes")
	n.Run("database add --dialect auto shop --owner " + bob)
	n.Has(other.Post(page, form), "did not exist at that time")
	n.Stop()
	n.Has(holding(n, os.DirFS(n.Data), string(key[len(key)-40:len(key)-1])), "!<")
}

func TestErasureAndHoldsCoverTheLog(t *testing.T) {
	t.Parallel()
	const zelda, bob = "zelda@" + domain, "bob@" + domain
	c := harness.StartCluster(t, 1, harness.ClusterOptions{Flags: []string{"--housekeeping", "200ms",
		"--log-snapshot", "1MiB", "--pack-size", "64KiB", "--scrub-hours", "off"}}, "zelda", "bob")
	n, to, noise := harness.Office{Node: c.Leader()}, t.TempDir(), erasureNoise()
	trace, kept := string(noise[50_010:50_026]), harness.MailsTo("bob", 1, 2000)
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("zelda", 1, 400_000)) // the replay must delete from a sealed pack
	n.Run("backup schedule " + to + " --continuous")
	n.Until("backup schedule", `"from"`)
	harness.SendAll(t, n.At("smtp"), 1, append(kept, harness.Mail{To: zelda, Raw: append(harness.PlainMessage(harness.Stranger, zelda, "x"), noise...)}))
	before := n.ShippedSecond()
	n.Run("account erase " + zelda)
	n.Run("archive hold " + bob + " case")
	n.Wait("marking the hold", func() bool {
		marks, _ := os.ReadDir(filepath.Join(to, "holds"))
		return len(marks) > 0
	})
	n.Refuses("restore "+to+atFlag(before)+" --account "+zelda+" --to "+bob, "erased")
	n.Later(11 * time.Minute)
	n.Until("erasure list", `"stage":"nodes"`)
	n.Run("erasure scrub")
	n.Run("restore "+to+atFlag(n.ShippedSecond())+" --account "+bob, `"messages":1`)
	n.Run("backup " + to)
	n.Run("backup prune " + to + " --days 1")
	n.Run("backup verify " + to)
	n.Run("erasure list", `"stage":"backups"`, `"log/`)
	n.Stop()
	n.Has(holding(n, os.DirFS(to), trace), "<log/")
	n.Start()

	n.Run("archive release " + bob)
	n.Wait("done with the erasure", func() bool {
		n.Run("backup prune " + to + " --days 1")
		return strings.Contains(n.Run("erasure list"), `"stage":"gone"`)
	})
	n.Stop()
	n.Has(holding(n, os.DirFS(to), trace), "!<")
}
