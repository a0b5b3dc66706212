package bench

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// BenchmarkList posts 50 KB to a list with 5,000 members elsewhere at ten domains.
func BenchmarkList(b *testing.B) {
	const domains, lists, size = 10, 5, 1000
	w := harness.NewWorld(b)
	w.At("author.example", 9)
	var sinks []*harness.Sink
	for i := range domains {
		sinks = append(sinks, w.Sink(fmt.Sprintf("m%d.example", i)))
	}
	n := &harness.Node{T: b, Data: b.TempDir(), Flags: w.Flags("lists.example"), Listen: map[string]string{
		"smtp": w.Address("lists.example"), "imap": freeport.Addr(b), "http": freeport.Addr(b), "https": freeport.Addr(b)}}
	n.Command(password, "setup", "admin@lists.example", "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	b.Cleanup(n.Stop)
	all := []string{"group", "add", "all@lists.example", "--senders", "anyone"}
	for i := range lists {
		part := []string{"group", "add", fmt.Sprintf("part%d@lists.example", i)}
		all = append(all, part[2])
		for j := range size {
			part = append(part, fmt.Sprintf("member%d.%d@m%d.example", i, j, j%domains))
		}
		n.Command("", part...)
	}
	n.Command("", all...)
	for round := range b.N {
		before, begun := folderSize(b, n.Data), time.Now()
		c, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			b.Fatal(err)
		}
		text := harness.PlainMessage("ann@author.example", "all@lists.example", fmt.Sprint("round", round))
		text = append(text, strings.Repeat(strings.Repeat("x", 76)+"\r\n", 650)...)
		if _, err := c.Post("ann@author.example", text, [2]string{}, "all@lists.example"); err != nil {
			b.Fatal(err)
		}
		c.Close()
		b.ReportMetric(time.Since(begun).Seconds(), "s/post")
		n.Drained()
		b.ReportMetric(time.Since(begun).Seconds(), "s/all")
		b.ReportMetric(float64(folderSize(b, n.Data)-before)/1e6, "MB/post")
		got := 0
		for _, s := range sinks {
			for _, m := range s.Got() {
				got += len(m.To)
			}
		}
		if got != (round+1)*lists*size {
			b.Errorf("%d members have it", got)
		}
	}
}

func folderSize(b *testing.B, dir string) (size int64) {
	b.Helper()
	err := filepath.WalkDir(dir, func(_ string, file fs.DirEntry, err error) error {
		if err == nil && !file.IsDir() {
			if info, err := file.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
	return size
}
