package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// smallNode is a node that takes its machine for a small one.
type smallNode struct {
	*harness.Node
	smallLoads
	peak atomic.Int64 // of anonymous
}

// gibibyteMachine is what the kernel leaves of 1 GiB, in MiB.
const gibibyteMachine = 960

func newSmallNode(t *testing.T, mebibytes int, databases ...string) *smallNode {
	need.Linux(t)
	n := &smallNode{Node: harness.SetUp(t, t.TempDir())}
	n.Listen["sql"] = freeport.Addr(t)
	n.Env = []string{fmt.Sprint("TRIVET_MACHINE_MIB=", mebibytes)}
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)

	for _, name := range databases {
		n.Command("", "database", "add", name, "--dialect", "postgresql")
	}

	n.smallLoads = smallLoads{t: t, connect: n.ConnectWhenThere, reader: n.Caller(t).Enter("admin", password)}
	n.reader.Client.Timeout = 5 * time.Minute // compiling PDFium takes long on a busy machine
	n.send = func(subject, rest string) error {
		const from = "sender@elsewhere.example"
		return n.Inbound(from, "admin@"+domain, fmt.Appendf(nil, "From: %s\r\nSubject: %s\r\n%s", from, subject, rest))
	}
	return n
}

// anonymous returns the MiB that the kernel cannot take back from the node and its children.
func (n *smallNode) anonymous() (mebibytes int64) {
	for _, pid := range harness.Descendants(n.Process.Process.Pid) {
		bytes, _ := harness.ProcStatus(pid, "RssAnon") // a child may have ended
		mebibytes += bytes >> 20
	}
	return mebibytes
}

// peakOf returns the most memory that was seen during do, in MiB.
func (n *smallNode) peakOf(do func()) int64 {
	n.peak.Store(0)
	done := make(chan struct{})
	defer close(done)

	go func() {
		for tick := time.Tick(25 * time.Millisecond); ; {
			n.peak.Store(max(n.peak.Load(), n.anonymous()))
			select {
			case <-done:
				return
			case <-tick:
			}
		}
	}()
	do()
	return n.peak.Load()
}

func isOutOfMemory(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.Code == "53200"
}

// largeValues needs about 150 MiB at once, which is within the limit of a statement.
const largeValues = `SELECT length(max(a)) + length(max(b)) + length(max(c))
	FROM (SELECT repeat('a', n) a, repeat('b', n) b, repeat('c', n) c FROM (SELECT 20000000 + count(*)::int n FROM t) size) v`

func TestSmallMachine(t *testing.T) {
	need.Long(t, "make memory")
	const mostAtPeak, mostAtLimit = 600, gibibyteMachine * 7 / 8

	n := newSmallNode(t, gibibyteMachine, smallDatabases...)
	n.whileMailFlows(func() {
		peak := n.peakOf(func() {
			n.busyDatabases()
			n.viewFiles()
		})
		t.Logf("peak with six busy databases, PDF files and mail: %d MiB", peak)
		if peak > mostAtPeak {
			t.Errorf("want at most %d", mostAtPeak)
		}

		n.mustRun("one", 1, "INSERT INTO t SELECT g, repeat(g::text, 70) FROM generate_series(10001, 50000) g")
		peak = n.peakOf(func() {
			n.mustRun("one", 60, "SELECT count(*) FROM (SELECT note FROM t GROUP BY note) g")
			n.mustRun("one", 1, largeValues)
			n.overload("one", 8, "SELECT length(json_agg(t)::text) FROM t")
			n.overload("one", 8, largeValues)
		})
		t.Logf("peak with more large statements than fit: %d MiB", peak)
		if peak > mostAtLimit {
			t.Errorf("want at most %d", mostAtLimit)
		}
	})
}

// overload runs statements that may lack memory.
func (n *smallNode) overload(database string, clients int, query string) {
	refused := 0
	for _, err := range n.together(database, clients, query) {
		if isOutOfMemory(err) {
			refused++
		} else if err != nil {
			n.t.Errorf("%s: %v", query, err)
		}
	}
	n.t.Logf("%d of %d got 53200: %.40s", refused, clients, query)
}

// A large machine has no pressure, and must return the memory all the same.
func TestMemoryReturnsAfterALoad(t *testing.T) {
	need.Long(t, "make memory")
	const mostAtRest, within = 200, 2 * time.Minute

	for _, machine := range []int{gibibyteMachine, 64 << 10} {
		t.Run(fmt.Sprint(machine, "MiB"), func(t *testing.T) {
			n := newSmallNode(t, machine, smallDatabases...)
			peak := n.peakOf(func() {
				n.busyDatabases()
				n.mustRun("one", 2, largeValues)
			})

			ended := time.Now()
			for n.anonymous() > mostAtRest {
				if time.Since(ended) > within {
					t.Fatalf("%d MiB stay in use, want at most %d", n.anonymous(), mostAtRest)
				}
				time.Sleep(time.Second)
			}
			t.Logf("peak %d MiB; %d MiB after %v", peak, n.anonymous(), time.Since(ended).Round(time.Second))
		})
	}
}

// This machine is exhausted from the start, so whatever asks for memory is refused.
func TestExhaustedMachineRefusesOnlyLargeWork(t *testing.T) {
	t.Parallel()
	n := newSmallNode(t, 16, "one")

	n.mustRun("one", 1, "CREATE TABLE t (id int PRIMARY KEY, note text)")
	for first := 0; first < 10_000; first += 1000 {
		n.mustRun("one", 1, fmt.Sprintf("INSERT INTO t SELECT g, repeat('words ', 50) FROM generate_series(%d, %d) g", first, first+999))
	}
	n.mustRun("one", 4, scanNotes)

	if err := n.together("one", 1, largeValues)[0]; !isOutOfMemory(err) || !strings.Contains(err.Error(), "machine") {
		t.Errorf("a large statement: got %v, want 53200 for the machine's memory", err)
	}

	if page := n.view("photo", photoPDF()); !strings.Contains(page, offeredFile) {
		t.Errorf("the preview does not offer the download:\n%s", page)
	}
	n.Verify()
}

func TestPDFIsRenderedByAChild(t *testing.T) {
	t.Parallel()
	n := newSmallNode(t, gibibyteMachine)

	invoice, err := os.ReadFile("../../web/mail/pdf/testdata/invoice.pdf") // on a busy machine, a scan takes too long
	if err != nil {
		t.Fatal(err)
	}
	if page := n.view("invoice", invoice); !strings.Contains(page, shownPage) {
		t.Fatalf("the invoice is not shown:\n%s", page)
	}

	const mostInNode = 150 << 20 // compiling PDFium would take more
	if used := n.ProcStatus("RssAnon"); used > mostInNode {
		t.Errorf("the node itself has %d MiB, want at most %d", used>>20, mostInNode>>20)
	}

	processes := harness.Descendants(n.Process.Process.Pid)
	if len(processes) != 2 {
		t.Fatalf("got the processes %v, want the node and one child", processes)
	}

	n.Kill()
	await.True(t, "the child's end", func() bool {
		used, _ := harness.ProcStatus(processes[1], "RssAnon")
		return used == 0
	})
}
