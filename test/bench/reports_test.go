package bench

import (
	_ "embed"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/test/internal/harness"
)

var (
	//go:embed testdata/wholesale.sql
	wholesaleSQL string
	//go:embed testdata/reports.sql
	reportsSQL string
)

// TestBenchReports prints the processor time of 22 analytical queries of TPC-H's kind, beside PostgreSQL.
// It fails if their results differ. Only PostgreSQL is told to gather statistics.
func TestBenchReports(t *testing.T) {
	need.Long(t, "make benchreports")
	n := benchTrivet(t, "", 1).leader
	if _, err := n.Try("", "database", "add", "wholesale", "--dialect", "postgresql"); err != nil {
		t.Fatal(err)
	}
	ours := loadWholesale(t, fmt.Sprintf("postgres://admin%%40%s:%s@%s/wholesale?sslmode=disable", domain,
		url.PathEscape(password), n.Listen["sql"]))
	ours.cpu = n.CPU
	theirs := loadWholesale(t, postgres.Start(t).Address)
	theirs.cpu = theirs.backendCPU
	theirs.query("VACUUM ANALYZE")
	theirs.query("SET max_parallel_workers_per_gather = 0") // the time of workers would not be counted

	fmt.Println("| query | Trivet, ms | PostgreSQL, ms | ratio |")
	var ratios []float64
	for _, report := range strings.Split(reportsSQL, "-- ")[1:] {
		name, sql, _ := strings.Cut(report, "\n")
		if got, want := ours.query(sql), theirs.query(sql); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %.500q, want %.500q", name, fmt.Sprintf("%s", got), fmt.Sprintf("%s", want))
		}
		our, their := ours.measure(sql), theirs.measure(sql)
		ratios = append(ratios, our/their)
		fmt.Printf("| %s | %.1f | %.1f | %.1f |\n", name, our, their, our/their)
	}
	fmt.Printf("median ratio %.1f, highest %.1f\n", median(ratios), slices.Max(ratios))
}

// wholesale is a connection to a server that has the wholesaler's data.
type wholesale struct {
	t    *testing.T
	conn *pgconn.PgConn
	cpu  func() time.Duration
}

func loadWholesale(t *testing.T, address string) *wholesale {
	conn, err := pgconn.Connect(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(t.Context()) })
	w := &wholesale{t: t, conn: conn}
	for sql := range strings.SplitSeq(strings.TrimSpace(wholesaleSQL), ";\n") {
		w.query(sql)
	}
	return w
}

func (w *wholesale) query(sql string) [][][]byte {
	results, err := w.conn.Exec(w.t.Context(), sql).ReadAll()
	if err != nil {
		w.t.Fatalf("%s: %v", sql, err)
	}
	return results[0].Rows
}

func (w *wholesale) backendCPU() time.Duration {
	const userTime, systemTime = 11, 12 // after the program's name
	used, err := harness.Ticks(fmt.Sprintf("/proc/%d/stat", w.conn.PID()), ")", userTime, systemTime)
	if err != nil {
		w.t.Fatal(err)
	}
	return used
}

// measure returns the milliseconds of one execution. It repeats the query, because the clock is coarse.
func (w *wholesale) measure(sql string) float64 {
	before := w.cpu()
	for runs := 1.0; ; runs++ {
		w.query(sql)
		if used := w.cpu() - before; used >= 300*time.Millisecond {
			return milliseconds(used) / runs
		}
	}
}
