package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// runSQL executes a statement in the database shop.
func runSQL(n harness.Office, statement string) error {
	_, err := n.Try("", "sql", "--database", "shop", "--command", statement)
	return err
}

// addRows inserts megabytes that cannot be compressed.
func addRows(n harness.Office, table string, megabytes int) error {
	return runSQL(n, fmt.Sprintf(`INSERT INTO %s WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < %d)
		SELECT gen_random_bytes(1000) FROM c`, table, megabytes*1000))
}

// makeShop creates a database with a table that stays, and a log.
func makeShop(n harness.Office, dialect string, stays int) {
	n.Run("database add shop --dialect " + dialect)
	if dialect == "postgresql" {
		n.Must(runSQL(n, "CREATE EXTENSION pgcrypto"))
	}
	n.Must(runSQL(n, "CREATE TABLE log (b bytea); CREATE TABLE stock (b bytea)"))
	n.Must(addRows(n, "stock", stays))
}

func fillWithTable(dialect string) func(harness.Office, string) {
	return func(n harness.Office, _ string) {
		makeShop(n, dialect, 10)
		leave(n.T, filepath.Dir(n.Data), 200<<20)
		for _, megabytes := range []int{4, 1} {
			var err error
			for err == nil {
				err = addRows(n, "log", megabytes)
			}
			n.Has(err.Error(), "53100")
		}
	}
}

// manualsStep runs the command of the section "A full disk" that has a text. DIR stands for dir.
func manualsStep(n harness.Office, text, dir string) {
	page, err := os.ReadFile("../../docs/howto/monitor.md")
	n.Must(err)
	_, section, _ := strings.Cut(string(page), "## A full disk\n")
	section, _, _ = strings.Cut(section, "\n## ")

	step := regexp.MustCompile(`(?m)^    trivet (.*` + text + `[^#\n]*)`).FindStringSubmatch(section)
	if step == nil {
		n.T.Fatalf("the manual has no step with %q", text)
	}

	var args []string
	for _, word := range regexp.MustCompile(`'[^']*'|\S+`).FindAllString(step[1], -1) {
		args = append(args, strings.ReplaceAll(strings.Trim(word, "'"), "/var/backups/trivet", dir))
	}
	n.Command("shop", args...)
}

func TestFreeingAFullDisk(t *testing.T) {
	t.Parallel()
	compact := func(n harness.Office, _ string) {
		manualsStep(n, "VACUUM", "")
		inDatabase(n, "shop", "SELECT count(*) FROM stock", "10000")
	}

	for name, way := range map[string]struct {
		fill, free func(n harness.Office, shelf string)
	}{
		"mail": {func(harness.Office, string) {}, func(n harness.Office, _ string) {
			n.IMAP(harness.DAVAnn, password, "SELECT INBOX", `STORE 1:* +FLAGS.SILENT (\Deleted)`, "EXPUNGE")
			n.Later(11 * time.Minute)
		}},
		"dropped table": {fillWithTable("postgresql"), func(n harness.Office, shelf string) {
			manualsStep(n, "DROP TABLE", "")
			compact(n, shelf)
		}},
		"emptied table": {fillWithTable("auto"), func(n harness.Office, shelf string) {
			n.Must(runSQL(n, "DELETE FROM log"))
			compact(n, shelf)
		}},
		"removed database": {fillWithTable("postgresql"), func(n harness.Office, _ string) {
			manualsStep(n, "database drop", "")
			manualsStep(n, "database erase", "")
		}},
		"backups": {func(n harness.Office, shelf string) {
			makeShop(n, "postgresql", 0)
			for day := 5; day >= 0; day-- {
				n.Must(runSQL(n, "DELETE FROM log"))
				n.Must(addRows(n, "log", 5))

				b := n.BackUp(shelf)
				if day > 0 { // backdating breaks the signature, and only an intact backup replaces others
					backdate(n, shelf, b, time.Duration(day+1)*24*time.Hour)
				}
			}
		}, func(n harness.Office, shelf string) {
			n.Has(doctor(n), "the next two backups may need", "trivet backup prune")
			manualsStep(n, "backup prune", shelf)
			if used := harness.DiskUse(shelf); used < 15<<20 || used > 25<<20 {
				n.T.Errorf("%d bytes are left, want two of six backups of 10 MiB", used)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := harness.SmallDisk(t, "400m")
			n := harness.Office{Node: harness.SetUp(t, filepath.Join(disk, "data"))}
			n.Flags = append(smallFiles[2:len(smallFiles):len(smallFiles)], "--disk-reserve", "64MiB")
			n.Start()
			defer n.Stop()
			n.Run("account add " + harness.DAVAnn + " --password-stdin")

			way.fill(n, filepath.Join(disk, "backups"))
			leave(t, disk, 76<<20) // saves sending much mail
			fillWithMail(n)
			way.free(n, filepath.Join(disk, "backups"))

			n.Wait("accepting mail again", func() bool { status, _ := n.Asks("/readyz/mail"); return status == 200 })
			harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 3, 1_000_000))
			n.Verify()
		})
	}
}

// fillWithMail sends messages until even a small one is refused. One of 2 MB is refused as soon as its
// spool file takes the disk below the reserve, so messages below 256 KiB, which need none, fill the rest.
func fillWithMail(n harness.Office) {
	sendUntilRefused(n, 2_000_000)

	n.Wait("out of room", func() bool {
		sendUntilRefused(n, 200_000)
		return takesNothing(n.T.(*testing.T), n.Node)
	})
}

func sendUntilRefused(n harness.Office, size int) {
	for {
		client, err := harness.DialSMTP(n.At("smtp"))
		n.Must(err)

		err = client.Send(harness.NewMail(uint64(time.Now().UnixNano()), size, harness.DAVAnn))
		client.Close()
		if err != nil {
			return
		}
	}
}

func TestCompactionNamesTheBytesThatANodeLacks(t *testing.T) {
	t.Parallel()
	disks := harness.SmallDisks(t, 3, "300m")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Data: func(i int) string { return filepath.Join(disks[i], "data") }, Flags: smallFiles})
	n := harness.Office{Node: c.Leader()}
	makeShop(n, "postgresql", 10)
	n.Must(addRows(n, "log", 24))
	n.Must(runSQL(n, "TRUNCATE log"))
	c.Settle()

	full := c.Nodes[0]
	if full == n.Node {
		full = c.Nodes[1]
	}
	status, err := full.Status()
	n.Must(err)
	ballast := leave(t, filepath.Dir(full.Data), 5<<20)
	n.Until("cluster status", `"disk_full":true`)

	refusal := fmt.Sprint(runSQL(n, "VACUUM FULL"))
	n.Has(refusal, "53100", "on node "+status.Node)
	named := regexp.MustCompile(`up to (\d+) bytes`).FindStringSubmatch(refusal)
	if named == nil {
		t.Fatalf("no bytes are named in %s", refusal)
	}
	needed, err := strconv.ParseInt(named[1], 10, 64)
	n.Must(err)

	n.Must(os.Remove(ballast))
	leave(t, filepath.Dir(full.Data), needed)
	n.Wait("compacting", func() bool { return runSQL(n, "VACUUM FULL") == nil })
	for _, node := range c.Nodes {
		node.Wait("shrinking", func() bool { return harness.DiskUse(filepath.Join(node.Data, "state/databases")) < 30<<20 })
	}
	c.Agree()
}

func TestErasingADatabase(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.NewNode(t, "ann")}
	n.Run("database add --dialect auto shop --owner " + harness.DAVAnn)
	n.Must(runSQL(n, "CREATE TABLE log (line text); SELECT * FROM log")) // leaves idle connections
	n.Refuses("database erase shop --yes", "only a removed database")
	n.Run("database drop shop --yes")
	n.Run("database add --dialect auto shop")

	n.Run("archive hold " + harness.DAVAnn + " lawsuit")
	n.Refuses("database erase shop --yes", "legal hold")
	n.Run("archive release " + harness.DAVAnn)
	n.Refuses("database erase shop", "type its name")
	n.Run("database erase shop --yes")

	n.Refuses("database restore shop --as back", "can be restored")
	n.Run("database list", "shop")
	if files, _ := filepath.Glob(filepath.Join(n.Data, "state/databases/*.db")); len(files) != 1 {
		t.Errorf("the files are %q, want only that of the live database", files)
	}
	n.Wait("closing the deleted files, which keep their space until then", func() bool { return !hasDeletedDatabase(n) })
}

// hasDeletedDatabase reports whether a node has a database's file open that was deleted.
func hasDeletedDatabase(n harness.Office) bool {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", n.Process.Process.Pid))
	return slices.ContainsFunc(descriptors, func(descriptor string) bool {
		path, _ := os.Readlink(descriptor)
		return strings.Contains(path, "/state/databases/") && strings.HasSuffix(path, " (deleted)")
	})
}

func TestFullBackupDiskFreesItself(t *testing.T) {
	t.Parallel()
	n, shelf := harness.Office{Node: harness.NewNode(t)}, harness.SmallDisk(t, "40m")
	ahead := n.WithClock()
	defer n.Stop()
	makeShop(n, "postgresql", 0)
	day := 0
	nextDay := func() {
		n.Must(runSQL(n, "DELETE FROM log"))
		n.Must(addRows(n, "log", 3))
		day++
		ahead(fmt.Sprint(25*day, "h"))
	}
	count := func() int { return strings.Count(n.Run("backup list "+shelf), `"id"`) }

	n.Run("backup schedule " + shelf)
	n.Wait("the first backup", func() bool { return count() == 1 })
	for !strings.Contains(doctor(n), "the next two backups may need") {
		nextDay()
		n.Wait("a backup before the warning", func() bool { return count() == day+1 })
		n.Until("backup status", fmt.Sprintf(`"count":%d`, day+1))
	}

	good, last := count(), n.Value(n.Run("backup status"), "id")
	harness.FillDisk(t, shelf, 0)
	nextDay()
	n.Until("backup status", "no space left")
	n.Has(doctor(n), "trivet backup prune")

	n.Has(string(n.Plain("backup", "schedule", "--days", "2", "--weeks", "0", "--months", "0")), fmt.Sprint(good-1, " backups will be removed"))
	n.Wait("pruning without a backup", func() bool { return count() < good })
	n.Until("backup status", "no space left")
	ahead(fmt.Sprint(25*day+1, "h")) // past the pause after that failure
	n.Wait("backing up again", func() bool { return n.Value(n.Run("backup status"), "id") != last })
	n.Wait("keeping two days", func() bool { return count() == 2 })
}

func TestDeletedMailReturnsItsSpaceFromTheWarningOn(t *testing.T) {
	t.Parallel()
	disk := harness.SmallDisk(t, "600m")
	n := harness.Office{Node: harness.SetUp(t, filepath.Join(disk, "data"))}
	n.Flags = smallFiles
	n.Start()
	defer n.Stop()
	n.Run("account add " + harness.DAVAnn + " --password-stdin")

	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 15, 1_000_000))
	n.IMAP(harness.DAVAnn, password, "SELECT INBOX", `STORE 1:* +FLAGS.SILENT (\Deleted)`, "EXPUNGE")
	n.Later(11 * time.Minute)
	n.Wait("shrinking", func() bool { return harness.DiskUse(filepath.Join(n.Data, "state/packs")) < 2<<20 })
}
