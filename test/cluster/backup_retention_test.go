package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

func TestScheduleKeepsRecentBackups(t *testing.T) {
	t.Parallel()
	n, to := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	old, manual := n.BackUp(to), n.BackUp(to)
	backdate(n, to, old, 49*time.Hour)
	n.BackUp(t.TempDir()) // so that the schedule's first backup is due at once
	n.Run("backup schedule " + to + " --every 1h --days 1 --weeks 0 --months 0")
	n.Wait("pruned", func() bool { return !strings.Contains(n.Run("backup list "+to), old.ID) })
	n.Run("backup list "+to, manual.ID)
}

// backdate changes the time in a backup's manifest.
func backdate(n harness.Office, folder string, b harness.KeptBackup, age time.Duration) {
	path := filepath.Join(folder, "backups", b.ID)
	text, err := os.ReadFile(path)
	n.Must(err)
	var manifest struct{ Time string }
	n.Must(json.Unmarshal(text, &manifest))
	then := time.Now().Add(-age).UTC().Format(time.RFC3339)
	n.Must(os.WriteFile(path, bytes.Replace(text, []byte(manifest.Time), []byte(then), 1), 0o600))
}

func TestBackupsFromBeforeARestoreExpire(t *testing.T) {
	t.Parallel()
	n, to := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	for range 2 {
		before := n.BackUp(to)
		n.Stop()
		n.Must(os.RemoveAll(n.Data))
		n.Run("restore " + to)
		n.Start()
		backdate(n, to, before, 72*time.Hour)
		after := n.BackUp(to)
		n.Run("backup prune "+to+" --days 1 --hours 100", `"backups":[]`)
		n.Run("backup prune "+to+" --days 1", before.ID, "!"+after.ID)
		n.Refuses("backup remove "+to+" "+before.ID, "no such backup")
		n.Run("backup remove "+to+" "+after.ID, after.ID)
	}
}

// folderBucket serves one backup in a directory as a read-only S3 bucket.
type folderBucket struct {
	dir, backup string
	admit       func(path string) bool // decides on a request for a blob
}

func (b *folderBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := filepath.Join(b.dir, strings.TrimPrefix(r.URL.Path, "/shelf"))
	switch info, err := os.Stat(path); {
	case err != nil:
		http.NotFound(w, r)
	case info.IsDir():
		fmt.Fprintf(w, "<ListBucketResult><Contents><Key>backups/%s</Key></Contents></ListBucketResult>", b.backup)
	case info.Size() > 100_000 && !b.admit(path):
		w.WriteHeader(http.StatusForbidden)
	default:
		http.ServeFile(w, r, path)
	}
}

// serveOneBlob points commands at a bucket that serves one blob, and refuses the others once that
// has arrived in the directory downloads. No blob may be fetched twice.
func serveOneBlob(t *testing.T, dir, backup, downloads string, fetched *sync.Map) {
	var served atomic.Bool
	before := objectsIn(downloads)
	server := httptest.NewServer(&folderBucket{dir, backup, func(path string) bool {
		if !served.Swap(true) {
			if _, again := fetched.LoadOrStore(path, true); again {
				t.Errorf("%s is fetched again", path)
			}
			return true
		}
		await.True(t, "a blob is downloaded", func() bool { return objectsIn(downloads) > before })
		return false
	}})
	t.Cleanup(server.Close)
	t.Setenv("AWS_ENDPOINT_URL_S3", server.URL)
}

func TestRestoreFromS3Resumes(t *testing.T) {
	// Not parallel: it sets the environment.
	n, to := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	n.Run("database add --dialect auto shop")
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TABLE t (b BLOB);
		INSERT INTO t VALUES (randomblob(2500000)), (randomblob(2500000))`) // several blobs
	id := n.BackUp(to).ID
	for name, value := range map[string]string{"REGION": "us-east-1",
		"ACCESS_KEY_ID": "key", "SECRET_ACCESS_KEY": "secret"} {
		t.Setenv("AWS_"+name, value)
	}
	resumes := func(command, downloads string) {
		downloads = filepath.Join(n.Data, downloads)
		var fetched sync.Map
		serveOneBlob(t, to, id, downloads, &fetched)
		n.Refuses(command, "to resume")
		for !t.Failed() {
			serveOneBlob(t, to, id, downloads, &fetched)
			_, err := n.Try("", strings.Fields(command)...)
			if err == nil {
				break
			}
			n.Has(err.Error(), "to resume")
		}
		if _, err := os.Stat(downloads); err == nil {
			t.Errorf("%s stays", downloads)
		}
	}
	resumes("restore s3://shelf --database shop --as copy", "local/restore/download.partial")
	n.Stop()
	n.Must(os.RemoveAll(n.Data))
	resumes("restore s3://shelf", "download.partial")
	n.Start()
	n.Verify()
}
