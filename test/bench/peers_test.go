package bench

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/test/internal/harness"
)

// TestBenchPeers prints the comparisons of docs/performance.md: each load on Trivet and on a peer, in turns.
// It skips the peers that are not installed.
func TestBenchPeers(t *testing.T) {
	need.Long(t, "make benchpeers")
	fmt.Println("| | Trivet | peer | ratio | lowest, highest | processors busy with Trivet |")
	t.Run("Postfix", besidePostfix)
	t.Run("Attachments", attachmentsBesidePostfix)
	t.Run("Cluster", besideOneNode)
	t.Run("Dovecot", besideDovecot)
	t.Run("rqlite", besideRqlite)
	t.Run("Follower", besideRqliteFollower)
	t.Run("PostgreSQL", besidePostgreSQL)
	t.Run("Transactions", transactionsBesidePostgreSQL)
	t.Run("Floors", besideFloors)
}

// besideFloors compares with servers that do no work of their own: what the machine allows.
func besideFloors(t *testing.T) {
	ours := benchTrivet(t, "", 1)
	ours.prepare(t)
	keepers := map[string]keeper{
		"insert, 1 client": fsyncKeeper(t),
		pointReads:         func() error { return nil },
	}
	for _, l := range sqlLoads(1) {
		if keep := keepers[l.name]; keep != nil {
			inTurns(t, "beside an empty server: "+l.name, ours, httpFloor(t, keep),
				func(p *sqlPeer) float64 { return p.run(t, l, time.Second).perSecond() })
		}
	}
}

// loneCeilings prints what a lone writer could have beside a peer, if a change were no work at all.
func loneCeilings(t *testing.T, peer func() float64) {
	for _, floor := range []struct {
		name string
		keep keeper
	}{{"an fsync", fsyncKeeper(t)}, {"the Raft log", raftKeeper(t)}} {
		c := lineFloor(t, floor.keep)
		inTurns(t, "in Trivet's place, nothing but "+floor.name,
			func() float64 { return storeOneByOne(t, c) }, peer,
			func(rate func() float64) float64 { return rate() })
	}
}

func storeOneByOne(t *testing.T, c *benchConn) float64 {
	const stores = 300
	return timesASecond(stores, func() {
		for i := range stores {
			c.do(t, fmt.Sprintf(`STORE %d %cFLAGS (\Flagged)`, 1+i/2, "+-"[i%2]))
		}
	})
}

const pointReads = "point read, 16 clients"

// inTurns prints a row: the medians of both, and of the rounds' ratios, with their spread.
func inTurns[S any](t *testing.T, name string, ours, theirs S, measure func(S) float64) {
	var our, their, ratios []float64
	var busy, idle time.Duration
	for i := range harness.Number(t, "TRIVET_BENCH_ROUNDS", 7) {
		busyBefore, idleBefore := machineTimes(t)
		our = append(our, measure(ours))
		busyAfter, idleAfter := machineTimes(t)
		busy, idle = busy+busyAfter-busyBefore, idle+idleAfter-idleBefore
		settle(ours)
		their = append(their, measure(theirs))
		settle(theirs)
		ratios = append(ratios, our[i]/their[i])
	}
	fmt.Printf("| %s | %.0f | %.0f | %.2f | %.2f, %.2f | %d %% |\n", name, median(our), median(their),
		median(ratios), slices.Min(ratios), slices.Max(ratios), 100*busy/max(busy+idle, 1))
}

// settle waits for what a server does after its turn, which would slow the other's.
func settle(server any) {
	if p, is := server.(*mailPeer); is {
		awaitIndex(p.nodes...)
	}
}

// machineTimes is how long the processors have worked, and waited.
func machineTimes(t *testing.T) (busy, idle time.Duration) {
	busy, err := harness.Ticks("/proc/stat", "cpu", 0, 1, 2, 5, 6)
	if err == nil {
		idle, err = harness.Ticks("/proc/stat", "cpu", 3, 4)
	}
	if err != nil {
		t.Fatal(err)
	}
	return busy, idle
}

// timesASecond is the rate of work that does something so many times.
func timesASecond(times int, work func()) float64 {
	begun := time.Now()
	work()
	return float64(times) / time.Since(begun).Seconds()
}

func besideDovecot(t *testing.T) {
	const messages = 10_000
	theirs, ours := benchedPeer(t), benchedNode(t, "trivet", "")
	selected := map[*benched]*benchConn{}
	for _, s := range []*benched{ours, theirs} {
		s.fill(t, messages)
		selected[s] = s.dial(t)
		defer selected[s].Close()
		selected[s].do(t, "SELECT INBOX")
		selected[s].do(t, listFields)
	}
	fetch := func(s *benched, text string) float64 {
		return timesASecond(messages, func() { selected[s].do(t, text) })
	}
	inTurns(t, "HEADER.FIELDS, messages a second", ours, theirs,
		func(s *benched) float64 { return fetch(s, listFields) })
	inTurns(t, "the same, with a field not asked for before", ours, theirs,
		func(s *benched) float64 {
			return fetch(s, strings.Replace(listFields, "Cc", fmt.Sprint("X-", selected[s].tag), 1))
		})
	inTurns(t, "STORE of one message, a second", ours, theirs,
		func(s *benched) float64 { return storeOneByOne(t, selected[s]) })
	loneCeilings(t, func() float64 { return storeOneByOne(t, selected[theirs]) })
	inTurns(t, "p99 of STORE, APPEND and COPY in 20 mixed sessions, ms", ours, theirs,
		func(s *benched) float64 { return s.mixed(t, 20, 100).quantile(0.99) })
}

// withRqlite starts both, with so many nodes each.
func withRqlite(t *testing.T, nodes int) (ours, theirs *sqlPeer) {
	program := cmp.Or(os.Getenv("TRIVET_BENCH_RQLITED"), "rqlited")
	need.Program(t, program)
	ours, theirs = benchTrivet(t, "", nodes), benchRqlite(t, program, nodes)
	for _, p := range []*sqlPeer{ours, theirs} {
		t.Cleanup(p.stop)
		p.prepare(t)
	}
	return ours, theirs
}

func besideRqliteFollower(t *testing.T) {
	ours, theirs := withRqlite(t, 3)
	ours.addrs, theirs.addrs = ours.addrs[1:], theirs.addrs[1:]
	for _, l := range sqlLoads(1)[:2] {
		inTurns(t, "HTTP, at a follower: "+l.name+", a second", ours, theirs,
			func(p *sqlPeer) float64 { return p.run(t, l, time.Second).perSecond() })
	}
}

func besideRqlite(t *testing.T) {
	ours, theirs := withRqlite(t, 1)
	for _, l := range sqlLoads(1) {
		run := func(p *sqlPeer) sqlMeasured { return p.run(t, l, time.Second) }
		switch {
		case strings.HasPrefix(l.name, "insert"), l.name == pointReads:
			inTurns(t, "HTTP: "+l.name+", a second", ours, theirs,
				func(p *sqlPeer) float64 { return run(p).perSecond() })
		case l.name == "100 inserts, 16 clients":
			inTurns(t, "HTTP: p99 of "+l.name+", ms", ours, theirs,
				func(p *sqlPeer) float64 { return run(p).p99 })
		}
	}
}

func besidePostgreSQL(t *testing.T) {
	useOwnDisk(t)
	theirs := postgres.StartDurable(t)
	ours := fmt.Sprintf("postgres://admin%%40%s:%s@%s/shop?sslmode=disable", domain,
		url.PathEscape(password), benchTrivet(t, "", 1).leader.Listen["sql"])
	for _, server := range []string{ours, theirs} {
		pgbench(t, server, `CREATE TABLE item (id bigserial PRIMARY KEY, k text, v text);
			WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
			INSERT INTO item (k, v) SELECT 'key' || i, 'value' FROM n;`, "-t1")
	}
	rate := func(server, statement string, clients int) float64 {
		seconds := 2 + clients/20 // the clients log in one by one within this time
		return pgbench(t, server, "\\set i random(1, 20000)\n"+statement, "-Mprepared",
			fmt.Sprint("-T", seconds), fmt.Sprint("-c", clients))
	}
	compare := func(name, statement string, clients int) {
		inTurns(t, fmt.Sprintf("pgbench: %s, -c %d, a second", name, clients), ours, theirs,
			func(server string) float64 { return rate(server, statement, clients) })
	}
	const insert = "INSERT INTO item (k, v) VALUES (:i, 'value')"
	compare("insert", insert, 1)
	loneCeilings(t, func() float64 { return rate(theirs, insert, 1) })
	compare("insert", insert, 16)
	compare("insert", insert, 64)
	compare("point read", "SELECT id, k, v FROM item WHERE id = :i", 16)
}

// ormTransaction is what an object-relational mapper sends to save a new object.
const ormTransaction = `BEGIN;
INSERT INTO item (k, v) VALUES ('key', 'value') RETURNING id;
COMMIT;`

// transactionsBesidePostgreSQL compares explicit transactions in a database of the dialect
// postgresql. None may fail.
func transactionsBesidePostgreSQL(t *testing.T) {
	useOwnDisk(t)
	theirs := postgres.StartDurable(t)
	n := benchTrivet(t, "", 1).leader
	if _, err := n.Try("", "database", "add", "bank", "--dialect", "postgresql"); err != nil {
		t.Fatal(err)
	}
	ours := bankURL(n)
	for _, server := range []string{ours, theirs} {
		pgbench(t, server, "CREATE TABLE item (id bigserial PRIMARY KEY, k text, v text)", "-t1")
	}
	inTurns(t, "pgbench -i, rows a second", ours, theirs, func(server string) float64 {
		return timesASecond(1_000_000, func() {
			if out, err := need.Command(t, "pgbench", "-i", "-s10", server).CombinedOutput(); err != nil {
				t.Fatalf("pgbench -i: %v\n%s", err, out)
			}
		})
	})
	for _, load := range [][2]string{{"INSERT … RETURNING", ormTransaction}, {"TPC-B", ""}} {
		for _, clients := range []string{"-c1", "-c16"} {
			inTurns(t, fmt.Sprintf("pgbench: %s, %s, a second", load[0], clients), ours, theirs,
				func(server string) float64 {
					return pgbench(t, server, load[1], "-Mprepared", "-T2", clients)
				})
		}
	}
}

// pgbench returns how many times a second a script ran, or TPC-B if script is empty.
func pgbench(t *testing.T, server, script string, flags ...string) float64 {
	if script != "" {
		flags = append(flags, "-f-")
	}
	cmd := need.Command(t, "pgbench", append(flags, "-n", server)...)
	cmd.Stdin = strings.NewReader(script + "\n")
	out, err := cmd.CombinedOutput()
	found := regexp.MustCompile(`tps = ([0-9.]+)`).FindSubmatch(out)
	if err != nil || found == nil || !bytes.Contains(out, []byte("failed transactions: 0 ")) {
		t.Fatalf("pgbench: %v\n%s", err, out)
	}
	rate, _ := strconv.ParseFloat(string(found[1]), 64)
	return rate
}
