package backups

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/backup"
	"trivet/internal/storage/pagepatch"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// patchFixture is a state whose mail.db, open pack and database are large enough for patches.
type patchFixture struct {
	*storagetest.Fixture
	ann      storage.Account
	messages int
	streamed int64 // bytes that the last backup read from the state
}

func newPatchFixture(t *testing.T) *patchFixture {
	need.FullRun(t)
	f := &patchFixture{Fixture: storagetest.NewFixture(t)}
	f.ann = f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", f.ann.Address, 0)))
	f.MustSQL(f.ann, "shop", "CREATE TABLE item (id INTEGER PRIMARY KEY, data BLOB)")
	for i := range 25 {
		f.deliver(120_000)
		f.MustSQL(f.ann, "shop", "INSERT INTO item (data) VALUES (randomblob(50000))")
		f.Must(f.SetSetting(t.Context(), fmt.Sprint("filler.", i), make([]byte, 30_000)))
	}
	return f
}

func (f *patchFixture) deliver(size int) {
	f.messages++
	f.MustDeliver(storagetest.RawMessage(f.messages, size), f.ann)
}

func (f *patchFixture) about(ctx context.Context, in stateRequest) (stateAbout, error) {
	return loneState{f.Store}.about(ctx, in)
}

func (f *patchFixture) stream(ctx context.Context, in streamRequest) (stateStream, error) {
	s, err := loneState{f.Store}.stream(ctx, in)
	f.streamed = s.size
	return s, err
}

// backUp makes a backup in dir, checks that it restores the state, and returns its patches.
func (f *patchFixture) backUp(dir string) (patches []string) {
	ctx := f.T.Context()
	store, err := backup.Open(dir, nil)
	f.Must(err)
	repository, err := backup.NewRepository(store, backup.Keys{}, time.Now)
	f.Must(err)
	job := &Job{State: f, Repository: repository, Progress: func(backup.Progress, int64) {},
		Warn: f.T.Logf, Finished: func(context.Context, backup.Backup) error { return nil }}
	b, err := job.Run(ctx)
	f.Must(err)

	contents, err := repository.Read(ctx, b, f.T.TempDir())
	f.Must(err)
	back, err := storage.Open(storage.Config{Dir: storagetest.EmptyState(f.T)})
	f.Must(err)
	defer back.Close()
	f.Must(back.Machine().Restore(contents))
	found, err := back.Verify(ctx, nil)
	f.Must(err)
	want, err := f.Checksum(ctx)
	f.Must(err)
	if len(found.Problems) > 0 || found.Checksum.Sum != want.Sum {
		f.T.Fatalf("%s restores another state, or has problems: %v", b.ID, found.Problems)
	}

	archive, err := repository.Browse(ctx, b)
	f.Must(err)
	e := &excerpt{source: source{backup: b, parts: archive.Parts(), progress: noProgress{}}}
	for name := range e.parts {
		file, n := pagepatch.Split(name)
		if n > 0 {
			patches = append(patches, name)
		}
		if n == 1 {
			f.compareReadings(e, file)
		}
	}
	return patches
}

type noProgress struct{ RestoreProgress }

func (noProgress) Restoring(_, _ int64) {}
func (noProgress) End()                 {}

// compareReadings checks that a file reads the same in place as it does unpacked.
func (f *patchFixture) compareReadings(e *excerpt, name string) {
	path := filepath.Join(f.T.TempDir(), "unpacked")
	f.Must(e.unpack(f.T.Context(), name, path))
	unpacked, err := os.ReadFile(path)
	f.Must(err)
	file, err := e.file(name)
	f.Must(err)
	inPlace, err := io.ReadAll(file)
	f.Must(err)
	if !bytes.Equal(unpacked, inPlace) {
		f.T.Errorf("%s differs when it is read in place", name)
	}
}

func TestBackupReadsOnlyChangedPages(t *testing.T) {
	f, dir := newPatchFixture(t), t.TempDir()
	f.backUp(dir)
	whole := f.streamed
	f.deliver(1000)
	f.MustSQL(f.ann, "shop", "INSERT INTO item (data) VALUES (x'01')")
	if patches := f.backUp(dir); len(patches) != 3 || f.streamed > whole/20 {
		t.Errorf("%d of %d bytes were read, for the patches %v", f.streamed, whole, patches)
	}
	f.deliver(1000)
	if patches := f.backUp(dir); strings.Count(fmt.Sprint(patches), "databases/") != 1 {
		t.Errorf("an unchanged database got another patch: %v", patches)
	}

	for cause, change := range map[string]func(){
		"the state was opened again": f.Reload,
		"a blob was lost": func() {
			f.Must(filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
				if err == nil && info.Size() > 1<<20 {
					err = os.Remove(path)
				}
				return err
			}))
		},
	} {
		change()
		f.deliver(1000)
		if patches := f.backUp(dir); len(patches) > 0 {
			t.Errorf("there are patches after %s: %v", cause, patches)
		}
	}
}

// TestPatchedBackupsRestore backs up to two destinations in random order, while files grow, shrink
// and are rewritten.
func TestPatchedBackupsRestore(t *testing.T) {
	f, dirs := newPatchFixture(t), []string{t.TempDir(), t.TempDir()}
	random, patches := rand.New(rand.NewPCG(seeds.First()+39, 4)), 0
	for round := range 12 {
		for range random.IntN(4) {
			f.deliver(random.IntN(200_000))
			f.MustSQL(f.ann, "shop", fmt.Sprintf("REPLACE INTO item VALUES (%d, randomblob(%d))",
				random.IntN(40), random.IntN(90_000)))
			f.Must(f.SetSetting(t.Context(), fmt.Sprint("filler.", random.IntN(25)), []byte{1}))
		}
		if round == 8 {
			f.Must(f.Engine().Scrub(t.Context()))
		}
		patches += len(f.backUp(dirs[random.IntN(2)]))
	}
	if patches < 12 {
		t.Errorf("the backups have only %d patches", patches)
	}
}
