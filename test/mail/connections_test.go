package mail

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// What these tests hold the process to. They are limits that it cannot reach by accident, not measurements: a
// server that kept what it has not sent, or a buffer for each connection, would take many times as much.
const (
	silentConnections = 1000
	perConnection     = 100 << 10 // octets of memory for one that says nothing
	foreverUnread     = 300 << 20 // octets asked for by a client that never reads
	unreadMemory      = 150 << 20 // octets that 20 of these may cost
	appendMemory      = 150 << 20 // octets that an APPEND of 50 MB may cost beside what the log keeps on disk
)

// TestSilentConnections: 1,000 connections that say nothing, half of them before they log in and half of them
// after a mailbox is selected, cost little, and hold up nobody.
func TestSilentConnections(t *testing.T) {
	t.Parallel()
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < 2*silentConnections {
		need.Missing(t, "more open files", fmt.Sprint("ulimit -n ", 2*silentConnections))
	}
	n := harness.SetUp(t, t.TempDir())
	n.Flags = []string{"--imap-connections-per-address", strconv.Itoa(silentConnections / 2)}
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	mails := harness.MailsTo("ann", 20, 2000)
	harness.SendAll(t, n.At("smtp"), 1, mails[:5])
	n.CheckInbox("ann", mails[:5])
	before := n.ProcStatus("VmRSS")
	conns := make([]net.Conn, silentConnections)
	for i := range conns {
		conns[i] = dialNodeFrom(n, fmt.Sprintf("127.0.0.%d", 2+i%4))
		defer conns[i].Close()
		in := bufio.NewReader(conns[i])
		expectLine(t, in, "* OK")
		if i%2 == 1 {
			fmt.Fprintf(conns[i], "a LOGIN ann@%s \"%s\"\r\nb SELECT INBOX\r\n", domain, password)
			expectLine(t, in, "b OK")
		}
	}
	if open := n.Metric("trivet_imap_sessions"); open != silentConnections {
		t.Errorf("%d sessions are open", open)
	}
	cost := n.ProcStatus("VmRSS") - before
	t.Logf("%d connections cost %d KiB each", silentConnections, cost/silentConnections>>10)
	if cost > silentConnections*perConnection {
		t.Errorf("they cost %d MiB", cost>>20)
	}
	// From the same addresses nobody else gets in; from others, everybody, and is served.
	harness.SendAll(t, n.At("smtp"), 2, mails[5:])
	n.CheckInbox("ann", mails)
	for _, c := range conns {
		c.Close()
	}
	n.Wait("rid of the connections", func() bool { return n.Metric("trivet_imap_sessions") == 0 })
}

// TestClientsThatDoNotRead: what is asked for and never read waits at the client, not in the server's memory; and
// one that reads slowly gets every octet, whatever else happens to the mailbox.
func TestClientsThatDoNotRead(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	big := harness.NewMail(7, 10<<20, "ann@"+domain)
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{big})
	n.CheckInbox("ann", []harness.Mail{big})
	before := n.ProcStatus("VmRSS")
	n.ResetPeak()
	for range 20 {
		c := n.RawIMAP("ann")
		defer c.Close()
		c.Conn.(*net.TCPConn).SetReadBuffer(4 << 10)
		for asked := 0; asked < foreverUnread; asked += len(big.Raw) {
			fmt.Fprintf(c, "x FETCH 1 (ENVELOPE BODY[])\r\n")
		}
	}
	slow := n.RawIMAP("ann")
	defer slow.Close()
	fmt.Fprintf(slow, "x FETCH 1 BODY.PEEK[]\r\n")
	head, err := slow.In.ReadString('\n')
	m := regexp.MustCompile(`\{(\d+)\}`).FindStringSubmatch(head)
	if err != nil || m == nil {
		t.Fatalf("%q %v", head, err)
	}
	size, _ := strconv.Atoi(m[1])
	first := make([]byte, 64<<10)
	if _, err := io.ReadFull(slow.In, first); err != nil {
		t.Fatal(err)
	}

	// Others read and write the same mailbox meanwhile, and even remove the message.
	quick := n.RawIMAP("ann")
	defer quick.Close()
	for i := range 30 {
		quick.Want(`STORE 1 +FLAGS (\Flagged)`, "FETCH")
		quick.Want(fmt.Sprintf("APPEND INBOX {12+}\r\nSubject: %02d\r\n", i), "APPENDUID")
		quick.Want(`STORE 1 -FLAGS (\Flagged)`, "FETCH")
		quick.Want("FETCH 1:* (FLAGS ENVELOPE)", "FETCH")
	}
	quick.Want(`STORE 1 +FLAGS.SILENT (\Deleted)`, "")
	quick.Want("EXPUNGE", "* 1 EXPUNGE")

	digest := sha256.New()
	digest.Write(first[bytes.Index(first, []byte("From: Sender")):])
	for left := size - len(first); left > 0; {
		slow.SetDeadline(time.Now().Add(patience))
		piece := make([]byte, min(left, 16<<10))
		if _, err := io.ReadFull(slow.In, piece); err != nil {
			t.Fatalf("%d octets before the end: %v", left, err)
		}
		digest.Write(piece)
		left -= len(piece)
	}
	if want := sha256.Sum256(big.Raw); !bytes.Equal(digest.Sum(nil), want[:]) {
		t.Error("the slow reader has got other octets")
	}
	expectLine(t, slow.In, "x OK")
	if peak := n.PeakMemory(); peak > 0 {
		cost := peak - before
		t.Logf("20 clients that do not read cost at most %d MiB", cost>>20)
		if cost > unreadMemory {
			t.Errorf("20 clients that do not read cost %d MiB", cost>>20)
		}
	}
}

// TestAppendStreams: a message of 50 MB goes through the server without being in its memory all at once, and a
// literal of a terabyte is refused without being read.
func TestAppendStreams(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	c := n.RawIMAP("ann")
	defer c.Close()
	message := bytes.Repeat(harness.NewMail(3, 1e6, "ann@"+domain).Raw, 50)
	before := n.ProcStatus("VmRSS")
	n.ResetPeak()
	fmt.Fprintf(c, "x APPEND INBOX {%d}\r\n", len(message))
	expectLine(t, c.In, "+ ")
	if _, err := c.Write(append(message, "\r\n"...)); err != nil {
		t.Fatal(err)
	}
	expectLine(t, c.In, "x OK [APPENDUID")
	if peak := n.PeakMemory(); peak > 0 {
		t.Logf("an APPEND of 50 MB took %d MiB", (peak-before)>>20)
		if peak-before > appendMemory {
			t.Errorf("an APPEND of 50 MB took %d MiB", (peak-before)>>20)
		}
	}
	got := c.Command("FETCH 1 BODY.PEEK[]")
	if !bytes.Contains(got, message) {
		t.Error("the message is not what was appended")
	}
	// A client that does not wait has sent what fits into the buffers on the way when it is cut off.
	fmt.Fprintf(c, "y APPEND INBOX {1000000000000+}\r\n")
	piece := bytes.Repeat([]byte("x"), 64<<10)
	sent := 0
	for {
		c.SetDeadline(time.Now().Add(patience))
		k, err := c.Write(piece)
		sent += k
		if err != nil {
			break
		}
		if sent > 1<<30 {
			t.Fatal("a gigabyte was read of a literal that is over the limit")
		}
	}
	if n.Gone() {
		t.Fatal(n.Tail())
	}
	n.RawIMAP("ann").Want("STATUS INBOX (MESSAGES)", "MESSAGES 1")
}

// dialNodeFrom connects to IMAP from an address of 127/8.
func dialNodeFrom(n *harness.Node, address string) net.Conn {
	n.T.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}, Timeout: patience}
	c, err := d.Dial("tcp", n.Listen["imap"])
	if err != nil {
		n.T.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(5 * patience))
	return c
}

// expectLine reads up to a line that begins so.
func expectLine(t *testing.T, in *bufio.Reader, prefix string) {
	t.Helper()
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			t.Fatalf("before %q: %q %v", prefix, line, err)
		}
		if strings.HasPrefix(line, prefix) {
			return
		}
		if strings.Contains(line, " NO ") || strings.Contains(line, " BAD ") {
			t.Fatalf("%q instead of %q", line, prefix)
		}
	}
}
