package doctor

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/node/health"
	"trivet/node/nodetest"
	senders "trivet/spam/sender"
)

// fakeClamd answers VERSION with a line; with none it closes the connection. It answers scans with verdict.
func fakeClamd(t *testing.T, reply, verdict string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			switch command, _ := bufio.NewReader(conn).ReadString(0); {
			case command == "zINSTREAM\x00":
				conn.Write([]byte(verdict + "\x00"))
				io.Copy(io.Discard, conn)
			case command == "zVERSION\x00" && reply != "":
				conn.Write([]byte(reply + "\x00"))
			}
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestDoctorAsksClamd(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		reply  string
		status health.Status
		says   string
	}{
		{"ClamAV 1.4.6/27480/Fri Dec 18 09:34:11 2026", health.OK, "2h old"},
		{"ClamAV 1.4.6/27480/Tue Dec 15 12:00:01 2026", health.OK, "72h old"},
		{"ClamAV 1.4.6/27480/Tue Dec 15 12:00:00 2026", health.Warn, "2026-12-15"},
		{"ClamAV 1.4.6", health.Warn, "does not say"},
		{"", health.Fail, ""},
	} {
		f := clamdFinding(t.Context(), fakeClamd(t, test.reply, "stream: OK"), now)
		if f.Status != test.status || !strings.Contains(f.Found.String(), test.says) ||
			f.Status != health.OK && f.Advice.String() == "" {
			t.Errorf("%q: %+v", test.reply, f)
		}
	}
	broken := fakeClamd(t, "ClamAV 1.4.6/27480/Fri Dec 18 09:34:11 2026", "Can't create temporary file ERROR")
	if f := clamdFinding(t.Context(), broken, now); f.Status != health.Fail {
		t.Errorf("a clamd that cannot scan: %+v, want a failure", f)
	}
	gone := freeport.Addr(t)
	if f := clamdFinding(t.Context(), gone, now); f.Status != health.Fail ||
		!strings.Contains(f.Advice.String(), "deferred") {
		t.Errorf("a clamd that is not there: %+v", f)
	}
}

func TestDoctorAsksRspamd(t *testing.T) {
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			t.Errorf("%s", r.URL)
		}
		w.WriteHeader(status)
	}))
	defer server.Close()
	if f := rspamdFinding(t.Context(), server.URL); f.Status != health.OK {
		t.Errorf("%+v", f)
	}
	status = http.StatusInternalServerError
	if f := rspamdFinding(t.Context(), server.URL); f.Status != health.Warn ||
		f.Advice.String() == "" {
		t.Errorf("%+v", f)
	}
}

func TestDoctorTriesTheFiltersLists(t *testing.T) {
	d := testDoctor(nodetest.FakeDNS{
		Addresses: map[string]string{
			"2.0.0.127.bl.example": "127.0.0.2",
			"test.dbl.example":     "127.0.1.2",
		},
	})
	for _, test := range []struct {
		list senders.List
		want health.Status
	}{
		{senders.List{Zone: "bl.example", Kind: senders.ListAddresses}, health.OK},
		{senders.List{Zone: "dbl.example", Kind: senders.ListDomains}, health.OK},
		{senders.List{Zone: "gone.example", Kind: senders.ListAddresses}, health.Warn},
	} {
		if f := d.listFinding(t.Context(), test.list); f.Status != test.want ||
			f.Status != health.OK && f.Advice.String() == "" {
			t.Errorf("%+v", f)
		}
	}
}
