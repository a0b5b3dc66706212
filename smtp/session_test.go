package smtp

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	netsmtp "net/smtp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/pipenet"
)

// talk sends text and returns what the server answers until it closes.
func talk(t *testing.T, addr, text string) string {
	t.Helper()
	conn, r := dial(t, addr)
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}

	answer, err := io.ReadAll(r)
	if err != nil {
		t.Fatalf("after %q: %v", answer, err)
	}
	return string(answer)
}

// codes returns the reply codes in a dialogue, counting a multi-line reply once.
func codes(answer string) string {
	var all []string
	for line := range strings.SplitSeq(answer, "\r\n") {
		if len(line) > 3 && line[3] == ' ' {
			all = append(all, line[:3])
		}
	}
	return strings.Join(all, " ")
}

const opening = "EHLO c.example\r\nMAIL FROM:<a@example.net>\r\nRCPT TO:<alice@example.org>\r\nDATA\r\n"

// TestSmuggling sends sequences that other servers have mistaken for the end of a message. None may
// end the message here, and the commands after them must not run.
func TestSmuggling(t *testing.T) {
	const hidden = "MAIL FROM:<ceo@victim.example>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\nhidden\r\n"
	for _, test := range []struct {
		name, end string
		accepted  bool
	}{
		{"LF dot LF", "\n.\n", false},
		{"LF dot CRLF", "\n.\r\n", false},
		{"CRLF dot LF", "\r\n.\n", false},
		{"CR dot CR", "\r.\r", false},
		{"CR dot CRLF", "\r.\r\n", false},
		{"CRLF dot CR", "\r\n.\r", false},
		{"LF dot CR LF LF", "\n.\r\n\n", false},
		{"CRLF NUL dot CRLF", "\r\n\x00.\r\n", false},
		{"CRLF dot NUL CRLF", "\r\n.\x00\r\n", false},
		{"CR CRLF dot CR CRLF", "\r\r\n.\r\r\n", false},
		{"CRLF dot space CRLF", "\r\n. \r\n", true},
		{"CRLF dot dot CRLF", "\r\n..\r\n", true},
		{"CRLF dot x CRLF", "\r\n.x\r\n", true},
		{"dot at the end of a line", "x.\r\n", true},
		{"space dot", "\r\n .\r\n", true},
		{"vertical tab dot", "\r\n\v.\r\n", true},
		{"next line dot", "\u0085.\r\n", true},
		{"line separator dot", "\u2028.\u2028", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			store := newFakeStore()
			_, addr := startServer(t, store, nil)
			answer := talk(t, addr, opening+"Subject: x\r\n\r\nfirst"+test.end+hidden+".\r\nNOOP\r\nQUIT\r\n")

			want := "220 250 250 250 354 550 250 221"
			stored := 0
			if test.accepted {
				want = "220 250 250 250 354 250 250 221"
				stored = 1
			}
			if got := codes(answer); got != want {
				t.Errorf("codes %s, want %s\n%s", got, want, answer)
			}

			messages := store.delivered()
			if len(messages) != stored {
				t.Fatalf("%d messages, want %d: %+v", len(messages), stored, messages)
			}
			if stored == 1 && !strings.HasSuffix(messages[0].data, hidden) {
				t.Errorf("message is %q, want the smuggled commands as its text", messages[0].data)
			}
		})
	}
}

// TestRealEndAfterBareCR covers two defects of go-smtp: \r\r\n.\r\n has the
// end in it, and the CR of ".\rx" is not lost.
func TestRealEndAfterBareCR(t *testing.T) {
	for text, code := range map[string]string{"x\r\r\n.\r\n": "250", "\r\n.\rx\r\n.\r\n": "550"} {
		store := newFakeStore()
		_, addr := startServer(t, store, nil)
		answer := talk(t, addr, opening+text+"QUIT\r\n")
		if got := codes(answer); got != "220 250 250 250 354 "+code+" 221" {
			t.Errorf("%q: got %s, want %s for the message", text, answer, code)
		}
	}
}

// TestLinesInPieces splits a message at every offset; segment boundaries must not matter.
func TestLinesInPieces(t *testing.T) {
	const text = "Received: a\r\n\r\n.\r.x\r\n..\r\nb\r\n.\r\n"
	store := newFakeStore()
	l := pipenet.Listen()
	serveOn(t, l, store, nil)

	good := strings.Replace(text, ".\r.x", "..y", 1)
	for message, want := range map[string]string{text: "550", good: "250"} {
		for cut := 1; cut < len(message); cut++ {
			conn, r := beginData(t, l)
			io.WriteString(conn, message[:cut]) // a pipe never joins two writes
			io.WriteString(conn, message[cut:])
			if got := readCodes(t, r, 1); got != want {
				t.Fatalf("cut at %d: %s, want %s", cut, got, want)
			}
			conn.Close()
		}
	}

	if m := store.delivered(); len(m) != 1 || !strings.HasSuffix(m[0].data, "\r\n\r\n.y\r\n.\r\nb\r\n") {
		t.Errorf("delivered %+v, want one message with its dots unstuffed", m)
	}
}

// greeted connects in memory and reads the greeting.
func greeted(t *testing.T, l *pipenet.Listener) (net.Conn, *bufio.Reader) {
	t.Helper()
	conn, err := l.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	r := bufio.NewReader(conn)
	readCodes(t, r, 1)
	return conn, r
}

// beginData returns a connection in memory on which the server waits for the message.
func beginData(t *testing.T, l *pipenet.Listener) (net.Conn, *bufio.Reader) {
	t.Helper()
	conn, r := greeted(t, l)
	io.WriteString(conn, opening)
	readCodes(t, r, 4)
	return conn, r
}

// readCodes reads n replies and returns their codes.
func readCodes(t *testing.T, r *bufio.Reader, n int) string {
	t.Helper()
	var all []string
	for len(all) < n {
		line, err := r.ReadString('\n')
		if err != nil {
			t.Fatalf("after %v: %q, %v", all, line, err)
		}
		if line[3] == ' ' {
			all = append(all, line[:3])
		}
	}
	return strings.Join(all, " ")
}

func TestDisconnectInDataLeavesNothing(t *testing.T) {
	store := newFakeStore()
	_, addr := startServer(t, store, nil)
	for _, text := range []string{"", "Subject: x\r\n\r\nhalf", "x\r\n", "x\r\n.", "x\r\n.\r"} {
		conn, r := dial(t, addr)
		io.WriteString(conn, opening+text)
		readCodes(t, r, 5)
		conn.(*net.TCPConn).CloseWrite()
		if rest, _ := io.ReadAll(r); strings.Contains(string(rest), "250 2.0.0 Ok") {
			t.Errorf("%q: %s, want no 250 for the message", text, rest)
		}
	}

	if m := store.delivered(); len(m) != 0 {
		t.Errorf("delivered %+v, want none", m)
	}
}

// TestSlowClient takes longer for a message than CommandTimeout, but not
// between two pieces of it.
func TestSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := pipenet.Listen()
		serveOn(t, l, newFakeStore(), func(cfg *Config) { cfg.Limits.CommandTimeout = time.Second })

		conn, r := beginData(t, l)
		for range 12 {
			io.WriteString(conn, "text\r\n")
			time.Sleep(900 * time.Millisecond)
		}

		io.WriteString(conn, ".\r\n")
		if got := readCodes(t, r, 1); got != "250" {
			t.Errorf("got %v, want 250", got)
		}
	})
}

func TestDataTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := pipenet.Listen()
		serveOn(t, l, newFakeStore(), func(cfg *Config) { cfg.Limits.DataTime = time.Minute })
		conn, r := beginData(t, l)
		start := time.Now()
		var sender sync.WaitGroup
		defer sender.Wait()
		defer conn.Close()

		sender.Go(func() {
			for err := error(nil); err == nil; time.Sleep(7 * time.Second) {
				_, err = io.WriteString(conn, "MAIL FROM:<b@example.net>\r\n")
			}
		})

		if got := readCodes(t, r, 1); got != "421" || time.Since(start) != time.Minute {
			t.Errorf("%s after %v, want 421 after a minute", got, time.Since(start))
		}
		if rest, err := io.ReadAll(r); len(rest) > 0 || err != nil {
			t.Errorf("the text was taken for commands: %q, %v, want none", rest, err)
		}
	})
}

func TestDataDeadline(t *testing.T) {
	start := time.Now()
	limits := &Limits{CommandTimeout: time.Hour, DataTime: 30 * time.Minute, MinDataRate: 100}
	for _, test := range []struct {
		size int64
		want time.Duration
	}{{0, time.Minute}, {6000, 2 * time.Minute}, {174000, 30 * time.Minute}, {1 << 30, 30 * time.Minute}} {
		if got := limits.dataDeadline(start, test.size).Sub(start); got != test.want {
			t.Errorf("after %d octets: %v, want %v", test.size, got, test.want)
		}
	}

	if !new(Limits).dataDeadline(start, 0).IsZero() {
		t.Error("no limits, but a deadline")
	}
}

func TestWriteTimeout(t *testing.T) {
	_, addr := startServer(t, newFakeStore(), func(cfg *Config) { cfg.Limits.WriteTimeout = 200 * time.Millisecond })
	conn, _ := dial(t, addr)

	// Unread replies fill the buffers, so the server must close the connection.
	chunk := strings.Repeat("NOOP\r\n", 10000)
	for {
		if _, err := io.WriteString(conn, chunk); err != nil {
			if isTimeout(err) {
				t.Error("the server holds on to a client that does not read")
			}
			return
		}
	}
}

func TestDeliverTime(t *testing.T) {
	store := newFakeStore()
	store.deliver = func(ctx context.Context) { <-ctx.Done() }
	_, addr := startServer(t, store, func(cfg *Config) { cfg.Limits.DeliverTime = 50 * time.Millisecond })
	if got := codes(talk(t, addr, opening+"x\r\n.\r\nQUIT\r\n")); got != "220 250 250 250 354 451 221" {
		t.Errorf("got %v, want 220 250 250 250 354 451 221", got)
	}
}

// TestNoEarlyReply blocks a delivery, and checks that the 250 waits for it.
func TestNoEarlyReply(t *testing.T) {
	store := newFakeStore()
	entered := make(chan struct{})
	release := make(chan struct{})
	store.deliver = func(context.Context) { close(entered); <-release }
	_, addr := startServer(t, store, nil)
	conn, r := dial(t, addr)
	io.WriteString(conn, opening)
	readCodes(t, r, 5)
	io.WriteString(conn, "x\r\n.\r\n")
	<-entered
	conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))

	if b, err := r.ReadByte(); err == nil {
		t.Errorf("got %q before the delivery", b)
	}

	close(release)
	conn.SetReadDeadline(time.Now().Add(replyTimeout))
	if got := readCodes(t, r, 1); got != "250" {
		t.Errorf("got %v, want 250", got)
	}
}

func TestConnectionLimits(t *testing.T) {
	for _, test := range []struct {
		name   string
		limits Limits
		text   string
	}{
		{"total", Limits{MaxConnections: 2}, "421 4.7.0 Too many connections, "},
		{"per address", Limits{MaxConnectionsPerAddress: 2}, "421 4.7.0 Too many connections from your address"},
	} {
		t.Run(test.name, func(t *testing.T) {
			metrics := &countingMetrics{}
			_, addr := startServer(t, newFakeStore(), func(cfg *Config) { cfg.Limits, cfg.Metrics = test.limits, metrics })
			first, r := dial(t, addr)
			readCodes(t, r, 1)
			_, r = dial(t, addr)
			readCodes(t, r, 1)

			_, r = dial(t, addr)
			if line, err := r.ReadString('\n'); err != nil || !strings.HasPrefix(line, test.text) {
				t.Errorf("third connection: %q, %v, want the prefix %v", line, err, test.text)
			}
			if _, err := r.ReadByte(); err == nil {
				t.Error("third connection stays open")
			}
			if metrics.sessions.Load() != 2 || metrics.refused.Load() != 1 {
				t.Errorf("metrics: %d sessions, %d refused", metrics.sessions.Load(), metrics.refused.Load())
			}

			first.Close()
			await.True(t, "one session is left", func() bool { return metrics.sessions.Load() == 1 })

			_, r = dial(t, addr)
			if got := readCodes(t, r, 1); got != "220" {
				t.Errorf("after one has left: %s, want 220", got)
			}
		})
	}
}

type countingMetrics struct {
	sessions, refused atomic.Int32
	codes             sync.Map
}

func (m *countingMetrics) Session(delta int)                          { m.sessions.Add(int32(delta)) }
func (m *countingMetrics) Refused()                                   { m.refused.Add(1) }
func (m *countingMetrics) Message(code int, _ int64, _ time.Duration) { m.codes.Store(code, true) }

func TestShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newFakeStore()
		l := pipenet.Listen()
		srv := serveOn(t, l, store, nil)
		idleConn, idle := greeted(t, l)
		conn, busy := beginData(t, l)

		done := make(chan error, 1)
		go func() { done <- srv.Shutdown(context.Background()) }()
		if got := readCodes(t, idle, 1); got != "421" {
			t.Errorf("idle session: %s, want 421", got)
		}
		idleConn.Close()
		if _, err := l.Dial(); err == nil {
			t.Error("still listening")
		}
		synctest.Wait()
		if len(done) > 0 {
			t.Fatalf("Shutdown did not wait for the transaction: %v", <-done)
		}
		io.WriteString(conn, "x\r\n.\r\n")
		if got := readCodes(t, busy, 2); got != "250 421" {
			t.Errorf("busy session: %s, want 250 421", got)
		}
		conn.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if len(store.delivered()) != 1 {
			t.Error("the transaction was lost")
		}
	})
}

func TestShutdownCutsOff(t *testing.T) {
	store := newFakeStore()
	store.deliver = func(ctx context.Context) { <-ctx.Done() }
	srv, addr := startServer(t, store, func(cfg *Config) { cfg.Limits.DeliverTime = 0 })
	conn, r := dial(t, addr)
	io.WriteString(conn, opening)
	readCodes(t, r, 5)
	io.WriteString(conn, "x\r\n.\r\n")
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()

	if err := srv.Shutdown(ctx); err != context.DeadlineExceeded {
		t.Errorf("Shutdown: %v, want %v", err, context.DeadlineExceeded)
	}
	if rest, _ := io.ReadAll(r); strings.Contains(string(rest), "250") {
		t.Errorf("got %q, want no 250", rest)
	}
	if err := srv.Serve(nopListener{}); err != nil {
		t.Errorf("Serve after Shutdown: %v", err)
	}
}

type nopListener struct{ net.Listener }

func (nopListener) Close() error { return nil }

// TestPanicClosesTheSession checks that a panic in the store ends only one session.
func TestPanicClosesTheSession(t *testing.T) {
	store := newFakeStore()
	store.deliver = func(context.Context) { panic("as the test wants it") }

	_, addr := startServer(t, store, nil)
	if got := codes(talk(t, addr, opening+"x\r\n.\r\nNOOP\r\n")); got != "220 250 250 250 354 421" {
		t.Errorf("got %v, want 220 250 250 250 354 421", got)
	}

	store.deliver = nil
	if got := codes(talk(t, addr, opening+"x\r\n.\r\nQUIT\r\n")); got != "220 250 250 250 354 250 221" {
		t.Errorf("got %v, want 220 250 250 250 354 250 221", got)
	}
}

func TestLogNamesTheMessageAndNotItsContent(t *testing.T) {
	var log lockedBuffer
	metrics := &countingMetrics{}
	_, addr := startServer(t, newFakeStore(), func(cfg *Config) {
		cfg.Logger = slog.New(slog.NewJSONHandler(&log, nil))
		cfg.Metrics = metrics
	})

	talk(t, addr, "EHLO c\r\nMAIL FROM:<a@example.net>\r\nRCPT TO:<x@example.org>\r\nRCPT TO:<alice@example.org>\r\nDATA\r\nSubject: secret\r\n.\r\n"+
		"MAIL FROM:<a@example.net>\r\nRCPT TO:<alice@example.org>\r\nDATA\r\nsecret\n.\r\n.\r\nQUIT\r\n")
	for _, want := range []string{`"message accepted"`, `"message refused"`, `"recipient refused"`, `"sender":"a@example.net"`,
		`"recipients":1`, `"size":17`, `"remote":"127.0.0.1"`, `"code":250`, `"code":550`, `-1"`, `-2"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %s in\n%s", want, log.String())
		}
	}

	if strings.Contains(log.String(), "secret") {
		t.Error("the log has the content")
	}

	for _, code := range []int{250, 550} {
		if _, ok := metrics.codes.Load(code); !ok {
			t.Errorf("no metric for a message with %d", code)
		}
	}
}

// TestPostmasterOfAnotherDomain has a host whose name is in no hosted domain.
func TestPostmasterOfAnotherDomain(t *testing.T) {
	store := newFakeStore()
	_, addr := startServer(t, store, func(cfg *Config) { cfg.Hostname = "host.elsewhere.example" })
	const text = "EHLO c\r\nMAIL FROM:<a@example.net>\r\nRCPT TO:<postmaster>\r\nQUIT\r\n"
	if got := codes(talk(t, addr, text)); got != "220 250 250 250 221" {
		t.Errorf("got %v, want 220 250 250 250 221", got)
	}

	delete(store.accounts, "postmaster@example.org")
	if got := codes(talk(t, addr, text)); got != "220 250 250 550 221" {
		t.Errorf("without a postmaster: %s, want 220 250 250 550 221", got)
	}
}

func TestNetSMTP(t *testing.T) {
	store := newFakeStore()
	_, addr := startServer(t, store, withTLS(t))

	c, err := netsmtp.Dial(addr)
	if err != nil {
		t.Fatal(err)
	}

	for _, err := range []error{c.StartTLS(insecure()), c.Mail("a@example.net"), c.Rcpt("alice@example.org")} {
		if err != nil {
			t.Fatal(err)
		}
	}

	w, err := c.Data()
	if err != nil {
		t.Fatal(err)
	}

	fmt.Fprintf(w, "Subject: x\r\n\r\n.dot\r\n")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := c.Quit(); err != nil {
		t.Error(err)
	}

	m := store.delivered()
	if len(m) != 1 || !strings.HasSuffix(m[0].data, "Subject: x\r\n\r\n.dot\r\n") || !m[0].received.Equal(testClock()) {
		t.Errorf("delivered %+v, want one unstuffed message with the clock's time", m)
	}
}

func TestGoSMTPClient(t *testing.T) {
	store := newFakeStore()
	_, addr := startServer(t, store, withTLS(t))

	c, err := gosmtp.DialStartTLS(addr, insecure())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	for n := range 3 {
		text := strings.NewReader(fmt.Sprintf("Subject: %d\r\n\r\n%s\r\n", n, strings.Repeat("line\r\n", 100000)))
		if err := c.SendMail("a@example.net", []string{"alice@example.org", "bob@example.org"}, text); err != nil {
			t.Fatal(err)
		}
	}

	if m := store.delivered(); len(m) != 3 || len(m[0].data) < 600000 {
		t.Errorf("delivered %d, want 3, the first of at least 600 kB", len(m))
	}
}

func TestSwaks(t *testing.T) {
	need.FullRun(t)
	swaks := need.Program(t, "swaks")
	store := newFakeStore()

	_, addr := startServer(t, store, withTLS(t))
	for _, args := range [][]string{{"--pipeline"}, {"--tls"}, {}} {
		args = append(args, "--server", addr, "--to", "alice@example.org,bob@example.org", "--from", "a@example.net", "--helo", "c.example")
		if out, err := need.Command(t, swaks, args...).CombinedOutput(); err != nil {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
	}

	if m := store.delivered(); len(m) != 3 {
		t.Errorf("delivered %d, want 3", len(m))
	}
}
