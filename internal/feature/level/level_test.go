package level_test

import (
	"fmt"
	"testing"

	"trivet/internal/feature/level"
	mailstate "trivet/internal/feature/sqlmail/state"
	hookstate "trivet/internal/feature/webhook/state"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// addPrograms makes one program of each kind.
func addPrograms(f *storagetest.Fixture) storage.Account {
	ctx, ann := f.T.Context(), f.AddAccount("ann@example.org")
	d, err := f.CreateDatabase(ctx, "shop", ann.Address, 0)
	f.Must(err)

	f.Must(f.Sieve.Put(ctx, ann.ID, "main", "keep;"))
	f.Must(f.SetFilters(ctx, ann.ID, []storage.Filter{{Subject: "a", Forward: "a@far.example"}}))
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "one", "SELECT 1"))
	f.Must(f.Sites.Create(ctx, "club", []string{"club.example"}, ""))
	f.Must(f.Webhooks.Add(ctx, hookstate.Settings{Key: hookstate.Key{Account: ann.ID}, Name: "hook"}))
	f.Must(f.SQLMail.Grant(ctx, d.ID, mailstate.Send, []mailstate.Grant{{Account: ann.ID, Address: ann.Address}}))
	return ann
}

func wantLevels(f *storagetest.Fixture, want int) (keys []level.Key) {
	f.T.Helper()
	for _, kind := range level.Kinds() {
		all, err := f.Levels.List(f.T.Context(), kind)
		if len(all) != 1 || all[0].Level != want {
			f.T.Fatalf("programs of the kind %s = %+v, %v; want one of level %d", kind, all, err, want)
		}
		keys = append(keys, all[0].Key)
	}
	return keys
}

func TestEveryKindRecordsItsLevel(t *testing.T) {
	for made, want := range map[int]int{10: 10, 12: level.Unknown, storage.Level: storage.Level} {
		t.Run(fmt.Sprint(made), func(t *testing.T) {
			f := storagetest.NewFixture(t)
			f.SetLevel(made)
			addPrograms(f)
			wantLevels(f, want)

			f.Must(f.RaiseLevel(t.Context(), storage.Level))
			wantLevels(f, want)
		})
	}
}

func TestOnlyTheOwnerChangesALevel(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := addPrograms(f)
	for _, key := range wantLevels(f, storage.Level) {
		f.Must(f.Levels.Set(ctx, key, 10))
	}

	for _, invalid := range []int{-1, level.Unknown, storage.Level + 1} {
		if err := f.Levels.Set(ctx, level.Site("club"), invalid); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("setting level %d: got %v, want a refusal", invalid, err)
		}
	}

	f.Must(f.Sieve.Rename(ctx, ann.ID, "main", "other"))
	f.Must(f.SetFilters(ctx, ann.ID, []storage.Filter{{Subject: "b", Forward: "a@far.example"}}))
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "one", "SELECT 1"))
	f.Must(f.DropDatabase(ctx, "shop"))
	f.Must(storagetest.ErrorOf(f.RestoreDatabase(ctx, "shop", "again")))
	wantLevels(f, 10)
	f.Sound()
}
