package bench

import (
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// davPhone syncs a calendar: sync-collection, then multiget by the hundred.
type davPhone struct {
	t     *testing.T
	url   string
	token string
	bytes int // of bodies, as they were sent
}

func (p *davPhone) report(body string) string {
	a := harness.DAVAsk(http.DefaultTransport, harness.DAVAnn, "REPORT", p.url, body, "Accept-Encoding: gzip")
	p.bytes += len(a.Body)
	if a.Status != http.StatusMultiStatus {
		p.t.Fatal(a)
	}
	if unpacked, err := gzip.NewReader(strings.NewReader(a.Body)); err == nil {
		plain, _ := io.ReadAll(unpacked) // the events are counted
		return string(plain)
	}
	return a.Body
}

var davHref = regexp.MustCompile(`href>[^<]+\.ics<`)

func (p *davPhone) sync() (events int) {
	changes := p.report(harness.DAVSync(p.token))
	p.token = harness.DAVToken.FindStringSubmatch(changes)[1]
	for some := range slices.Chunk(davHref.FindAllString(changes, -1), 100) {
		events += strings.Count(p.report(`<C:calendar-multiget xmlns="DAV:" `+
			`xmlns:C="urn:ietf:params:xml:ns:caldav"><prop><getetag/><C:calendar-data/></prop><`+
			strings.Join(some, "/href><")+"/href></C:calendar-multiget>"), "BEGIN:VEVENT")
	}
	return events
}

// TestBenchDAV measures a first sync and the next beside Radicale: make benchdav.
func TestBenchDAV(t *testing.T) {
	need.Long(t, "make benchdav")
	count := harness.Number(t, "TRIVET_BENCH_SIZE", 10_000)
	files := map[string]string{"calendar/.Radicale.props": `{"tag": "VCALENDAR"}`}
	var all []byte
	for i := range count {
		uid := fmt.Sprintf("%.18x", sha256.Sum256([]byte(strconv.Itoa(i))))
		start := time.Date(2020, 1, 1, 7*i, 0, 0, 0, time.UTC)
		event := harness.DAVEvent(uid, start.Format("DTSTART:20060102T150405Z"), "DURATION:PT1H",
			fmt.Sprint("SUMMARY:Review ", i), fmt.Sprint("LOCATION:Room ", i%40),
			"DESCRIPTION:"+strings.Repeat("Notes and the agenda. ", 1+i%20))
		files["calendar/"+uid+".ics"], all = event, append(all, event...)
	}
	n, file := harness.NewNode(t, "ann"), filepath.Join(t.TempDir(), "all.ics")
	if err := os.WriteFile(file, all, 0o600); err != nil {
		t.Fatal(err)
	}
	n.Long("calendar", "import", harness.DAVAnn, file)
	url, radicale := harness.DAVRadicale(t, files)
	davMeasure(t, "Trivet", "http://"+n.Listen["http"]+harness.DAVCalendar, n.Process.Process.Pid, count)
	davMeasure(t, "Radicale", url+"/"+harness.DAVAnn+"/calendar/", radicale.Cmd.Process.Pid, count)
}

func davMeasure(t *testing.T, server, url string, pid, count int) {
	phone := davPhone{t: t, url: url}
	phone.report(harness.DAVSync("")) // Radicale fills its caches
	for _, step := range []struct {
		name           string
		events, rounds int
	}{{"first sync", count, 1}, {"nothing new", 0, 3}} {
		begun, used := time.Now(), davProcessorTime(t, pid)
		phone.bytes = 0
		for range step.rounds {
			if got := phone.sync(); got != step.events {
				t.Fatalf("%s, %s: %d events", server, step.name, got)
			}
		}
		rounds := time.Duration(step.rounds)
		t.Logf("%-8s %-11s %12v, server processor %12v, %8d bytes", server, step.name,
			time.Since(begun)/rounds, (davProcessorTime(t, pid)-used)/rounds,
			phone.bytes/step.rounds)
	}
}

// davProcessorTime includes the threads that have ended: Radicale has one for each request.
func davProcessorTime(t *testing.T, pid int) time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil { // see clock_getcpuclockid(3)
		t.Fatal(err)
	}
	return time.Duration(used.Nano())
}
