package sql_test

import (
	"context"
	"fmt"
	"math"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// oracles returns pairs of requests by alice: one about bob's data, and one about data that does not exist.
// Neither the answers nor their costs may differ.
func oracles(f *storagetest.Fixture, alice, bob storage.Account) map[string][2]func() error {
	ctx := context.Background()
	awaitIndex(f) // a search costs more until then
	box := f.Inbox(bob)
	s, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: alice.ID}, sql.MailDatabase, "")
	f.Must(err)
	f.T.Cleanup(s.Close)

	asks := func(format string, there, nowhere any) [2]func() error {
		var pair [2]func() error
		for i, about := range []any{there, nowhere} {
			query := fmt.Sprintf(format, about)
			pair[i] = func() error {
				_, _, err := s.Run(ctx, sql.SQLStatement{SQL: query}, &sql.SQLRows{})
				return err
			}
		}
		return pair
	}

	all := map[string][2]func() error{
		"account": asks("SELECT count(*) FROM message WHERE account = '%s'",
			"bob@example.org", "abc@example.org"),
		"mailbox": asks("SELECT count(*) FROM message WHERE mailbox_id = %d", box.ID,
			box.ID+1000),
		"mailbox's row": asks("SELECT count(*) FROM mailbox WHERE id = %d", box.ID,
			box.ID+1000),
		"word": asks("SELECT count(*) FROM search('%s')", "zanzibar", "zanzibxx"),
		"delivery": asks("SELECT count(*) FROM delivery WHERE id = '%s'",
			"trail1", "trail7"),
		"event": asks("SELECT count(*) FROM event WHERE id = '%s'", "trail1", "trail7"),
		"an error in a row": asks(
			"SELECT abs(-9223372036854775808) FROM message WHERE mailbox_id = %d", box.ID,
			box.ID+1000),
	}

	open := func(name string) func() error {
		return func() error {
			a, err := f.SQLAccess(ctx, sql.SQLUser{AccountID: alice.ID}, name)
			if a != 0 {
				return fmt.Errorf("alice may use %s", name)
			}
			return err
		}
	}

	all["database"] = [2]func() error{open("private"), open("nowhere")}
	return all
}

// TestOthersCostNoWork takes the fewest allocations of many runs, since other goroutines
// can only add to them. Reading a row always allocates.
func TestOthersCostNoWork(t *testing.T) {
	need.FullRun(t)

	f, alice, bob, _ := newViewFixture(t)
	_, err := f.CreateDatabase(context.Background(), "private", bob.Address, 0)
	f.Must(err)
	for i := range 10 {
		f.MustDeliver(fmt.Appendf(nil, "Subject: secret %d\r\n\r\nzanzibar\r\n", i), bob)
	}

	// The race stage omits this test, because a sync.Pool drops items at random there.
	const runs = 200
	least := func(name string, ask func() error) float64 {
		count := math.Inf(1)
		for range runs {
			count = min(count, testing.AllocsPerRun(1, func() {
				if err := ask(); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}))
		}
		return count
	}
	// All accounts share the search index, so finding a word in it costs a little (SECURITY.md).
	// That must not grow with the number of messages that have the word.
	allowed := map[string]float64{"word": 5}
	for name, pair := range oracles(f, alice, bob) {
		if there, nowhere := least(name, pair[0]), least(name, pair[1]); math.Abs(there-nowhere) > allowed[name] {
			t.Errorf("%s: %v allocations for what is there, %v for what is not", name,
				there, nowhere)
		}
	}
}

// BenchmarkOthers times the requests of [oracles].
func BenchmarkOthers(b *testing.B) {
	f, alice, bob, _ := newViewFixture(b)
	_, err := f.CreateDatabase(context.Background(), "private", bob.Address, 0)
	f.Must(err)

	for name, pair := range oracles(f, alice, bob) {
		for i, what := range []string{"there", "nowhere"} {
			b.Run(name+"/"+what, func(b *testing.B) {
				for b.Loop() {
					if err := pair[i](); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
