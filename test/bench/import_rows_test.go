package bench

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// BenchmarkImportBesideCopy loads one file into two equal tables, by COPY and by 'database import', in turns.
func BenchmarkImportBesideCopy(b *testing.B) {
	for _, dialect := range []string{"postgresql", "sqlite"} {
		for _, rows := range []int{2000, 200_000} {
			b.Run(fmt.Sprint(dialect, "-", rows), func(b *testing.B) { compareWithCopy(b, dialect, orders(rows)) })
		}
	}
}

func orders(rows int) string {
	text, r := []byte("id,customer,item,quantity,price,day\n"), rand.New(rand.NewPCG(1, 1))
	for id := range rows {
		text = fmt.Appendf(text, "%d,Customer %d,item %d large,%d,%d.%02d,2026-%02d-%02d\n",
			id+1, r.IntN(5000), r.IntN(900), 1+r.IntN(40), r.IntN(900), r.IntN(100), 1+r.IntN(12), 1+r.IntN(28))
	}
	return string(text)
}

func compareWithCopy(b *testing.B, dialect, csv string) {
	n := harness.SetUp(b, b.TempDir())
	n.Listen["sql"] = freeport.Addr(b)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	defer n.Stop()
	n.Command("", "database", "add", "shop", "--dialect", dialect, "--owner", "admin@"+harness.Domain)
	file := harness.SiteFiles{"orders.csv": csv}.Folder(b) + "/orders.csv"

	var copying, importing time.Duration
	timed := func(sum *time.Duration, run func()) {
		n.Command("", "sql", "-d", "shop", "-c", "DROP TABLE IF EXISTS sale; "+
			"CREATE TABLE sale (id bigint PRIMARY KEY, customer text, item text, quantity integer, price numeric, day date)")
		began := time.Now()
		run()
		*sum += time.Since(began)
	}

	for b.Loop() {
		timed(&copying, func() {
			conn, err := n.ConnectSQL("shop")
			if err == nil {
				defer conn.Close(b.Context())
				_, err = conn.CopyFrom(b.Context(), strings.NewReader(csv), "COPY sale FROM STDIN (FORMAT csv, HEADER)")
			}
			if err != nil {
				b.Fatal(err)
			}
		})
		timed(&importing, func() { n.Command("", "database", "import", "shop", file, "--table", "sale") })
	}
	b.ReportMetric(copying.Seconds()/float64(b.N), "copy-s")
	b.ReportMetric(importing.Seconds()/copying.Seconds(), "import/copy")
}
