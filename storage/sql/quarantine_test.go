package sql_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// trio are three nodes that apply one log. The first leads.
type trio struct {
	t     *testing.T
	nodes [3]*storagetest.Fixture
	fails [3]bool // its databases take no changes
	away  [3]bool
}

func newTrio(t *testing.T) *trio {
	c := &trio{t: t}
	for i := range c.nodes {
		c.nodes[i] = storagetest.OpenFixture(t, storagetest.EmptyState(t), c.failing(i))
		t.Cleanup(func() { c.nodes[i].Store.Close() })
	}

	c.nodes[0].Must(c.nodes[0].RaiseLevel(context.Background(), storage.Level))
	return c
}

func (c *trio) failing(node int) func(*storage.Config) {
	return func(cfg *storage.Config) {
		cfg.Failpoint = func(site string) error {
			if site == "storage.database.apply" && c.fails[node] {
				return syscall.EIO
			}
			return nil
		}
	}
}

// follow has the others apply what the first did.
func (c *trio) follow() {
	c.t.Helper()
	for i, n := range c.nodes[1:] {
		if c.away[i+1] {
			continue
		}

		for _, e := range c.nodes[0].Log.Entries {
			if e.Index > n.Machine().Applied() {
				_, err := n.Machine().Apply([]storage.Entry{e})
				n.Must(err)
			}
		}
	}
}

// restart closes a node and opens it again, with its log; meanwhile happens in between.
func (c *trio) restart(i int, meanwhile func()) {
	c.t.Helper()
	entries := c.nodes[i].Log.Entries
	c.nodes[i].Must(c.nodes[i].Store.Close())
	meanwhile()
	n := storagetest.OpenFixture(c.t, c.nodes[i].Dir, c.failing(i))
	c.nodes[i] = n
	n.Log.Entries = entries

	for _, e := range entries {
		_, err := n.Machine().Apply([]storage.Entry{e})
		n.Must(err)
	}
}

// trioCopies are the other nodes for one of a trio.
type trioCopies struct {
	*trio
	self int
}

func (c trioCopies) Others(context.Context) (others []sql.CopyHolder, leads bool, err error) {
	for i := range c.nodes {
		if i != c.self {
			others = append(others, sql.CopyHolder{Node: fmt.Sprint(i), Votes: true})
		}
	}
	return others, c.self == 0, nil
}

func (c trioCopies) Ask(
	_ context.Context, node string, id int64, applied uint64,
) (io.ReadCloser, error) {
	i := int(node[0] - '0')
	if c.away[i] || c.nodes[i].Machine().Applied() < applied {
		return nil, errors.New("it does not answer")
	}

	var answer bytes.Buffer
	err := c.nodes[i].SendDatabase(id, &answer)
	return io.NopCloser(&answer), err
}

// mend has all nodes look after their copies, and reports whether all are whole then.
func (c *trio) mend() bool {
	c.t.Helper()
	settled := false
	for range 4 {
		settled = true
		for i, n := range c.nodes {
			if !c.away[i] {
				settled = n.MendDatabases(context.Background(), trioCopies{c, i}) && settled
			}
			c.follow()
		}
	}
	return settled
}

// alike fails the test unless the nodes have one state, and returns the database in it.
func (c *trio) alike() sql.Database {
	c.t.Helper()
	var sums [3]string
	for i, n := range c.nodes {
		sum, err := n.Checksum(context.Background())
		n.Must(err)
		if sums[i] = sum.Sum; sum.Sum == "" || sums[i] != sums[0] {
			c.t.Fatalf("node %d has another state than the first", i)
		}
	}

	d, err := c.nodes[0].DatabaseByName(context.Background(), "shop")
	c.nodes[0].Must(err)
	return d
}

func TestQuarantine(t *testing.T) {
	need.FullRun(t)
	ctx := context.Background()
	tests := map[string]struct {
		fails       [3]bool
		away        bool // the third node while it is decided
		restarts    bool
		quarantined bool
	}{
		"the leader's disk":   {fails: [3]bool{true, false, false}},
		"a follower's disk":   {fails: [3]bool{false, true, false}, restarts: true},
		"two disks":           {fails: [3]bool{true, true, false}},
		"no node can take it": {fails: [3]bool{true, true, true}, quarantined: true},
		"the same, with restarts": {fails: [3]bool{true, true, true}, restarts: true,
			quarantined: true},
		"one is away, and has one": {fails: [3]bool{true, true, false}, away: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newTrio(t)
			first := c.nodes[0]
			alice := first.AddAccount("alice@example.org")
			_, err := first.CreateDatabase(ctx, "shop", alice.Address, 0)
			first.Must(err)
			first.MustSQL(alice, "shop", "CREATE TABLE t (a); INSERT INTO t VALUES (1)")
			c.follow()
			c.fails = test.fails
			c.away[2] = test.away
			if _, err = first.SQL(alice, "shop",
				"INSERT INTO t VALUES (2)"); (err != nil) != test.fails[0] {
				t.Fatalf("a change: %v", err)
			}
			first.MustDeliver([]byte("Subject: mail goes on\r\n\r\n"), alice)
			c.follow()
			_, err = first.SQL(alice, "shop", "SELECT * FROM t")
			if test.fails[0] && database.StateOf(err) != database.StateUnavailable {
				t.Errorf("while another copy is got: %v", err)
			}
			c.fails = [3]bool{}
			if test.restarts {
				for i := range c.nodes {
					c.restart(i, func() {})
				}
				first = c.nodes[0]
			}
			if test.away {
				if c.mend() {
					t.Fatal("decided although a node that votes was not heard")
				}
				c.away[2] = false
				c.follow()
			}
			if !c.mend() {
				t.Fatal("a copy is not mended")
			}
			d := c.alike()
			rows := int64(2)
			if test.quarantined {
				rows = 1
				_, err := first.SQL(alice, "shop", "SELECT * FROM t")
				if database.StateOf(err) != database.StateDamaged ||
					!strings.Contains(err.Error(), "trivet database restore shop") {
					t.Errorf("in quarantine: %v", err)
				}

				_, err = first.RestoreDatabase(ctx, "shop", "")
				if err != nil || !strings.Contains(d.Quarantine, "input/output error") {
					t.Fatalf("restore from quarantine %q: %v, want it to contain input/output error", d.Quarantine, err)
				}
			} else if d.Quarantine != "" {
				t.Errorf("quarantined: %s, want none", d.Quarantine)
			}
			if got := first.MustSQL(alice, "shop", "SELECT count(*) FROM t"); got[0][0] != rows {
				t.Errorf("%v rows, not %d", got[0][0], rows)
			}
			first.MustSQL(alice, "shop", "INSERT INTO t VALUES (3)")
			c.follow()
			c.alike()

			// One that comes later, and could take all changes.
			c.nodes[2].Must(c.nodes[2].Store.Close())
			c.nodes[2] = storagetest.OpenFixture(t, storagetest.EmptyState(t))
			c.follow()
			if !c.mend() {
				t.Fatal("the copy of a node that came later is not mended")
			}
			c.alike()
		})
	}
}

// TestStateWithoutDatabase: a node sends its state while its copy of a database is behind.
func TestStateWithoutDatabase(t *testing.T) {
	ctx := context.Background()
	c := newTrio(t)
	first := c.nodes[0]
	alice := first.AddAccount("alice@example.org")
	_, err := first.CreateDatabase(ctx, "shop", alice.Address, 0)
	first.Must(err)
	first.MustSQL(alice, "shop", "CREATE TABLE t (a)")
	c.follow()
	c.fails[0] = true

	_, err = first.SQL(alice, "shop", "INSERT INTO t VALUES (2)")
	if database.StateOf(err) != database.StateUnknown {
		t.Fatalf("a change: %v, want SQLSTATE %v", err, database.StateUnknown)
	}

	c.follow()
	c.away[1] = true // the third has the only copy that is whole, and gets a state without it
	state, err := first.Machine().Stream(ctx)
	first.Must(err)
	var stream bytes.Buffer
	_, err = state.WriteTo(&stream)
	first.Must(errors.Join(err, state.Close()))
	c.nodes[2].Must(c.nodes[2].Machine().Restore(&stream))
	c.away[1] = false

	if !c.mend() {
		t.Fatal("a copy is not mended")
	}
	if d := c.alike(); d.Quarantine != "" {
		t.Errorf("quarantined: %s, want none", d.Quarantine)
	}
	if got := first.MustSQL(alice, "shop", "SELECT a FROM t"); len(got) != 1 {
		t.Errorf("%d rows, want 1", len(got))
	}
}

// TestDamagedDatabase: one file that cannot be read keeps no node from starting.
func TestDamagedDatabase(t *testing.T) {
	ctx := context.Background()
	c := newTrio(t)
	first := c.nodes[0]
	alice := first.AddAccount("alice@example.org")
	d, err := first.CreateDatabase(ctx, "shop", alice.Address, 0)
	first.Must(err)
	first.MustSQL(alice, "shop", "CREATE TABLE t (a)")
	c.follow()

	damage := func(i int) {
		path := c.nodes[i].Engine().DatabasePath(d.ID)
		garbage := bytes.Repeat([]byte("no database "), 2000)
		c.restart(i, func() { first.Must(os.WriteFile(path, garbage, 0o600)) })
	}

	damage(1)
	if !c.mend() || c.alike().Quarantine != "" {
		t.Fatal("the copy is not mended")
	}

	for i := range c.nodes {
		damage(i)
	}

	first = c.nodes[0]
	if c.mend() {
		t.Fatal("a copy came from nowhere")
	}

	_, err = first.RestoreDatabase(ctx, "shop", "")
	if storage.KindOf(err) != storage.KindUnavailable ||
		!strings.Contains(err.Error(), "trivet restore --database shop") {
		t.Errorf("restore without a copy: %v", err)
	}

	first.Must(first.DropDatabase(ctx, "shop"))
	_, err = first.CreateDatabase(ctx, "shop", alice.Address, 0)
	first.Must(err)
	first.MustSQL(alice, "shop", "CREATE TABLE t (a)")
}

// TestMalformedEffect: what no node can apply is told by the command alone.
func TestMalformedEffect(t *testing.T) {
	ctx := context.Background()
	c := newTrio(t)
	first := c.nodes[0]
	alice := first.AddAccount("alice@example.org")
	d, err := first.CreateDatabase(ctx, "shop", alice.Address, 0)
	first.Must(err)
	first.MustSQL(alice, "shop", "CREATE TABLE t (a)")
	malformed := sql.ChangeDatabase{ID: d.ID, Base: 1, Pages: 2, Effect: []byte("nothing")}
	first.Must(first.Engine().Decide(ctx, sql.KindChangeDatabase, malformed))

	_, err = first.SQL(alice, "shop", "INSERT INTO t VALUES (1)")
	if database.StateOf(err) != database.StateDamaged {
		t.Errorf("in quarantine: %v, want SQLSTATE %v", err, database.StateDamaged)
	}

	c.follow()
	if d := c.alike(); d.Quarantine == "" || d.Version != 1 {
		t.Errorf("version %d, quarantine %q", d.Version, d.Quarantine)
	}

	_, err = first.RestoreDatabase(ctx, "shop", "")
	first.Must(err)
	first.MustSQL(alice, "shop", "INSERT INTO t VALUES (1)")
	c.follow()
	c.alike()
}
