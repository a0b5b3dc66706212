package collection_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

type fixture struct {
	*storagetest.Fixture
	ann   storage.Account
	id    int64
	etags map[string]string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t), etags: map[string]string{}}
	f.ann = f.AddAccount("ann@example.org")
	c, err := f.Collections.Create(t.Context(),
		collection.Creation{Owner: f.ann.ID, Kind: collection.Events, Slug: "c"})
	f.Must(err)
	f.id = c.ID
	return f
}

func (f *fixture) putOf(name, data string) collection.Put {
	return collection.Put{Collection: f.id, Name: name, Expected: f.etags[name], Data: []byte(data),
		Summary: collection.Summary{UID: name}}
}

func (f *fixture) put(name, data string) {
	f.Must(f.Collections.Commit(f.T.Context(),
		collection.Change{Puts: []collection.Put{f.putOf(name, data)}}))
	f.etags[name] = collection.ETag([]byte(data))
	if data == "" {
		delete(f.etags, name)
	}
}

// A client that syncs in pages, while others write, has everything whenever there is no more.
func TestSyncInPages(t *testing.T) {
	f, random := newFixture(t), rand.New(rand.NewPCG(seeds.First()+6, 578))
	client, token, compared := map[string]string{}, "", 0
	for step := range 300 {
		f.put(fmt.Sprint(random.IntN(12)), strings.Repeat(fmt.Sprint(step), 700*random.IntN(3)))
		if random.IntN(30) == 0 {
			client, token = map[string]string{}, ""
		}
		page, err := f.Collections.Changes(t.Context(), f.id, token, 1+random.IntN(3))
		f.Must(err)
		for _, m := range page.Members {
			client[m.Name] = m.ETag
			if m.ETag == "" {
				delete(client, m.Name)
			}
		}
		token = page.Token
		if !page.More {
			compared++
			if !maps.Equal(client, f.etags) {
				t.Fatalf("step %d: %v, want %v", step, client, f.etags)
			}
		}
	}
	if compared == 0 || f.Sound().Sum != f.Replayed(7).Sum {
		t.Error("the client never caught up, or a replay gives another state")
	}
}

func TestChangeIsAllOrNothing(t *testing.T) {
	f := newFixture(t)
	stale := f.putOf("a", "late")
	f.put("a", "first")
	mail := storage.Delivery{Content: f.Content(storagetest.RawMessage(1, 500))}
	for recipient, puts := range map[int64][]collection.Put{
		f.ann.ID: {f.putOf("b", "x"), stale}, -1: {f.putOf("b", "x")},
	} {
		mail.Recipients = []int64{recipient}
		err := f.Collections.Commit(t.Context(),
			collection.Change{Puts: puts, Mail: []storage.Delivery{mail}})
		if err == nil || errors.Is(err, collection.ErrConflict) != (len(puts) == 2) ||
			f.Count("SELECT count(*) FROM collection_object") != 1 || f.Inbox(f.ann).Messages != 0 {
			t.Errorf("%d puts: %v", len(puts), err)
		}
	}
}

func TestTokensEnd(t *testing.T) {
	f := newFixture(t)
	f.put("a", "x")
	f.put("b", "x")
	for name, end := range map[string]func(){
		"a restore": func() { f.Must(storagetest.ErrorOf(f.StandAlone(t.Context()))) },
		"many changes": func() {
			f.Exec("UPDATE collection SET modseq = modseq + ?", 3*collection.ChangesKept)
			f.Must(f.Housekeep(t.Context()))
		},
	} {
		page, err := f.Collections.Changes(t.Context(), f.id, "", 1)
		f.Must(err)
		page, err = f.Collections.Changes(t.Context(), f.id, page.Token, 1)
		f.Must(err)
		end()
		_, err = f.Collections.Changes(t.Context(), f.id, page.Token, 1)
		if !errors.Is(err, collection.ErrToken) {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

func TestWhatGoes(t *testing.T) {
	f := newFixture(t)
	f.put("a", "old")
	f.put("a", "newer")
	f.Clock.Advance(2 * collection.VersionAge)
	f.put("a", "")
	f.put("b", "x")
	f.Must(f.Housekeep(t.Context()))
	if versions, err := f.Collections.Versions(t.Context(), f.id); len(versions) != 1 {
		t.Errorf("%v, %v", versions, err)
	}
	f.Must(f.Collections.SetShare(t.Context(), f.id,
		collection.Share{Grantee: "example.org", Access: collection.Read}))
	f.Must(f.RemoveAccount(t.Context(), f.ann.Address))
	f.ExpireRemovals()
	for _, table := range []string{"", "_share", "_object", "_tombstone", "_version"} {
		if f.Count("SELECT count(*) FROM collection"+table) != 0 {
			t.Errorf("collection%s outlives the account", table)
		}
	}
}

func TestWhatAFullDiskTakes(t *testing.T) {
	f := newFixture(t)
	taken := func() bool { return f.Engine().FreesRoom(f.Log.Entries[len(f.Log.Entries)-1].Data) }
	for _, data := range []string{"new", "changed", ""} {
		f.put("a", data)
		if taken() != (data == "") {
			t.Errorf("%q: %v", data, taken())
		}
	}
	f.Must(f.Collections.SetAlarms(t.Context(), []collection.Alarm{{}}))
	if !taken() {
		t.Error("a reminder cannot be marked as sent")
	}
}
