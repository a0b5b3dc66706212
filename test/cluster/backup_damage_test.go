package cluster

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

var quickHousekeeping = []string{"--housekeeping", "200ms", "--scrub-hours", "off"}

func newBackupNode(t *testing.T) harness.Office {
	t.Parallel()
	return harness.Office{Node: harness.StartCluster(t, 1, harness.ClusterOptions{Flags: quickHousekeeping}, "ann").Nodes[0]}
}

func awaitFinding(n harness.Office, want string) {
	n.T.Helper()
	n.Wait("finding that "+want, func() bool { return strings.HasPrefix(examine(n.Node), want) })
}

// awaitIdleSchedule waits until the scheduled destination has been checked and no backup is due. Until
// then, the finding may change by itself.
func awaitIdleSchedule(n harness.Office) {
	n.T.Helper()
	n.Wait("done with its scheduled backup and check", func() bool {
		var status struct {
			Schedule   struct{ Continuous bool }
			Restorable struct{ Index uint64 }
			Checked    struct{ At time.Time }
			Next       time.Time
		}
		n.Must(json.Unmarshal([]byte(n.Run("backup status")), &status))
		if status.Schedule.Continuous && status.Restorable.Index == 0 {
			return false // the start of the log may make a backup due
		}
		return !status.Checked.At.IsZero() && status.Next.After(time.Now())
	})
}

// filesIn returns the files below a directory that have at least some size.
func filesIn(dir string, size int64) (paths []string) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() && info.Size() >= size {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

func flipByte(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2]++
	return os.WriteFile(path, data, 0o600)
}

// restoredFrom returns a stopped node that was restored with some arguments.
func restoredFrom(t *testing.T, args string) harness.Office {
	t.Helper()
	n := harness.Office{Node: &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t)}}
	n.Run("restore " + args + " --listen " + n.ListenFlag())
	return n
}

func TestDamagedBackupIsReportedAndReplaced(t *testing.T) {
	to, mails := t.TempDir(), harness.MailsTo("ann", 2, 200_000)
	n := newBackupNode(t)
	harness.SendAll(t, n.At("smtp"), 1, mails)
	n.Run("backup schedule " + to)
	awaitIdleSchedule(n)
	n.Has(examine(n.Node), "ok ")
	n.Must(flipByte(filesIn(filepath.Join(to, "data"), 50_000)[0]))
	n.Refuses("backup verify "+to, "is damaged")
	n.Has(examine(n.Node), "fail ", "damaged")
	n.Run("alert set --mail admin@" + domain + " --every 1s")
	n.Wait("alerting", func() bool {
		return strings.Contains(n.IMAP("admin@"+domain, password, "SELECT INBOX", "FETCH 1:* BODY[]"), "assured")
	})
	n.BackUp(to)
	n.Has(examine(n.Node), "ok ")
	restored := restoredFrom(t, to)

	n.Must(os.RemoveAll(filepath.Join(to, "data")))
	awaitFinding(n, "fail")
	n.Stop()

	restored.Start()
	defer restored.Stop()
	restored.CheckInbox("ann", mails)
	n.Has(examine(restored.Node), "warn no backups are scheduled")
	restored.Run("backup schedule " + to)
	awaitIdleSchedule(restored)
	n.Has(examine(restored.Node), "warn damage was found") // only in the earlier backups
	restored.BackUp(to)
	n.Has(examine(restored.Node), "ok ")
}

func TestBackupOfADamagedBodyIsIncomplete(t *testing.T) {
	to, noise := t.TempDir(), erasureNoise()
	n := newBackupNode(t)
	const ann = "ann@" + domain
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{{To: ann, Raw: append(harness.PlainMessage(harness.Stranger, ann, "x"), noise...)}})
	n.BackUp(to)
	n.Stop()
	pack := filepath.Join(n.Data, "state/packs/1.db")
	data, err := os.ReadFile(pack)
	n.Must(err)
	data[bytes.Index(data, noise[50_010:50_026])]++
	n.Must(os.WriteFile(pack, data, 0o600))
	n.Start()
	n.Refuses("backup "+to, "damaged messages")
	n.Has(examine(n.Node), "fail the last backup is incomplete")
	n.Run("backup prune "+to+" --days 1", `"backups":[]`)
	n.Refuses("backup "+to, "damaged messages")
}

// moveToTier stores mail for ann, and waits until it is in tiered storage.
func moveToTier(n harness.Office, before func()) (volume string, mails []harness.Mail) {
	volume, mails = n.T.TempDir(), harness.MailsTo("ann", 200, 500) // 200 are indexed at once
	n.T.Cleanup(n.Stop)
	harness.SendAll(n.T, n.At("smtp"), 4, mails)
	before()
	n.Run("storage tier " + volume + " --after 0s")
	n.Until("storage tier", `"messages":200,`)
	return volume, mails
}

func TestBackupWithoutLostMailIsIncomplete(t *testing.T) {
	to := t.TempDir()
	n := newBackupNode(t)
	var complete harness.KeptBackup
	volume, _ := moveToTier(n, func() { complete = n.BackUp(to) })
	for _, path := range filesIn(volume, 200) {
		n.Must(os.Remove(path))
	}
	n.Refuses("verify", "tiered storage")
	n.Until("storage tier", `"lost":200`)
	n.Refuses("backup "+to, "mail in tiered storage")
	n.Refuses("backup verify "+to, "cannot be restored in full")
	n.Run("backup prune "+to+" --days 7", `"backups":[]`)
	restored := beside(t)
	out, _ := n.Exec(t.Context(), "restore", to, "--data", restored.Data).CombinedOutput()
	n.Has(string(out), "--at "+complete.ID+" selects the last complete")
	restored.Start()
	n.Has(restored.IMAP("ann@"+domain, password, "SELECT INBOX", "FETCH 1 BODY[]"), "NO [CORRUPTION]")
}

func TestPartialRestoreNamesWhatItLeavesOut(t *testing.T) {
	const ann = "ann@" + domain
	to := t.TempDir()
	n := newBackupNode(t)
	n.Has(n.IMAP(ann, password, "CREATE Work", `SETMETADATA Work (/private/comment "a")`, `SETMETADATA INBOX (/private/comment "b")`), "! NO ")
	n.Run("backup schedule " + to + " --continuous")
	n.Until("backup schedule", `"restorable":{"from"`)
	n.IMAP(ann, password, "DELETE Work")
	for _, what := range []string{" --missing", " --folder Work"} {
		n.Run("restore "+to+" --account "+ann+what, "the log has later times", "/private/comment of Work")
	}
}

func TestScheduledDrill(t *testing.T) {
	to, work, key := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "key")
	n := newBackupNode(t)
	ahead := n.WithClock()
	n.Run("backup schedule " + to + " --recipient " + n.Value(n.Run("backup key "+key), "recipient"))
	n.Refuses("backup restore-test --every 1h", "--identity")
	n.Run("backup restore-test --every 1h --identity " + key + " --work " + work)
	n.Until("backup status", `"compared":true`)
	n.Has(n.Visitor("admin@"+domain).Get("/admin/backups"), "Last restore test")
	if left, _ := os.ReadDir(work); len(left) > 0 {
		t.Errorf("the drill has left %v", left)
	}
	n.Must(os.Rename(key, key+".moved"))
	ahead("90m")
	awaitFinding(n, "fail the last restore test failed")
	n.Run("backup restore-test --identity " + key + ".moved")
	n.Has(examine(n.Node), "ok ")
}

func TestVersionedBucketIsNoticed(t *testing.T) {
	n, s3 := newBackupNode(t), s3test.StartVersioned(t)
	n.RunAgainst(s3, "backup schedule s3://shelf/mail --plain")
	awaitFinding(n, "ok")
	n.Has(doctor(n), "is versioned", "lifecycle rule")
	n.Run("account erase ann@" + domain)
	n.Later(11 * time.Minute)
	n.Until("erasure list", `"stage":"nodes"`)
	n.Run("erasure scrub")
	n.RunAgainst(s3, "backup s3://shelf/mail --plain")
	n.RunAgainst(s3, "backup prune s3://shelf/mail --days 1")
	n.Has(string(n.Plain("erasure", "list")), "in old versions of deleted backups", "s3://shelf/mail is versioned")
}

func TestCommandsLeaveAnEmptyMountPoint(t *testing.T) {
	to := filepath.Join(t.TempDir(), "backups")
	n := newBackupNode(t)
	n.Run("backup schedule " + to)
	awaitIdleSchedule(n)

	n.Stop()
	n.Must(os.Rename(to, to+".unmounted"))
	n.Start()
	for _, line := range []string{"doctor --offline", "backup " + to, "backup schedule " + to, "backup schedule --every 1h"} {
		n.Refuses(line, "--new-disk")
	}
	if stray := filesIn(to, 0); len(stray) > 0 {
		t.Errorf("the mount point has got %v", stray)
	}

	n.Run("backup schedule --new-disk")
	n.Wait("backing up", func() bool { return len(filesIn(filepath.Join(to, "backups"), 0)) > 0 })
	awaitFinding(n, "ok")
}
