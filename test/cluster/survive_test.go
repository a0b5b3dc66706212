package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/textproto"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// TestFiveNodes: two of five die, the leader among them, and mail flows on.
func TestFiveNodes(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 5, "ann")
	mails := harness.MailsTo("ann", 60, 3000)
	harness.SendAll(t, c.Nodes[4].At("smtp"), 4, mails[:20])
	c.Leader().Kill()
	c.Leader().Kill()
	for i, n := range c.Alive() {
		harness.SendAll(t, n.At("smtp"), 2, mails[20+10*i:30+10*i])
	}
	if len(c.Alive()) != 3 {
		t.Fatalf("%d nodes are alive", len(c.Alive()))
	}
	for _, n := range c.Nodes {
		if n.Gone() {
			n.Start()
		}
	}
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, mails[50:])
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", mails)
	}
	c.Agree()
}

// TestReplica: a node that never votes takes mail, shows mail, and is not missed
// when it is gone; without it and one more, nothing stops.
func TestReplica(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	replica := c.Add("--replica")
	c.Settle()
	mails := harness.MailsTo("ann", 40, 3000)
	harness.SendAll(t, replica.At("smtp"), 2, mails[:10])
	harness.SendAll(t, c.Nodes[1].At("smtp"), 2, mails[10:20])
	c.Settle()
	replica.CheckInbox("ann", mails[:20])
	status, err := replica.Status()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range status.Nodes {
		if m.Replica != (m.ID == status.Node) || m.Replica && m.Role != "learner" {
			t.Errorf("node %+v, the replica is %s", m, status.Node)
		}
	}
	heard := idle(replica, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 1, mails[20:21])
	if line := <-heard; line != "* 21 EXISTS\r\n" {
		t.Errorf("a session in IDLE on the replica hears %q", line)
	}
	replica.Kill()
	c.Nodes[1].Kill()
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, mails[21:])
	c.Nodes[1].Start()
	replica.Start()
	c.Settle()
	replica.CheckInbox("ann", mails)
	c.Agree()
}

// idle has a session wait in INBOX; what it hears first comes over the channel.
func idle(n *harness.Node, account string) <-chan string {
	n.T.Helper()
	r := n.RawIMAP(account)
	n.T.Cleanup(func() { r.Close() })
	fmt.Fprintf(r, "i IDLE\r\n")
	if line, err := r.In.ReadString('\n'); err != nil || line[0] != '+' {
		n.T.Fatalf("IDLE: %q %v", line, err)
	}
	heard := make(chan string, 1)
	go func() {
		r.SetDeadline(time.Now().Add(patience))
		line, err := r.In.ReadString('\n')
		if err != nil {
			line = err.Error()
		}
		heard <- line
	}()
	return heard
}

// TestReconnect: whoever was connected to a node that died finds the same
// mailbox on another: UIDVALIDITY, UIDs, flags and what he did last.
func TestReconnect(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, harness.MailsTo("ann", 30, 2000))
	leader := c.Leader()
	r := leader.RawIMAP("ann")
	for _, change := range []string{`STORE 1:10 +FLAGS (\Seen $Work)`, `STORE 11:15 +FLAGS (\Deleted)`, `UID EXPUNGE 12:14`, `STORE 20 FLAGS (\Flagged)`} {
		if reply := r.Command("%s", change); !r.Succeeded(reply) {
			t.Fatalf("%s: %s", change, reply)
		}
	}
	remembered := mailbox(r)
	leader.Kill()
	r.Close()
	for _, n := range c.Alive() {
		r := n.RawIMAP("ann")
		n.T.Cleanup(func() { r.Close() })
		n.Wait("showing what was acknowledged", func() bool { return mailbox(r) == remembered })
		if reply := r.Command("STORE 1 -FLAGS ($Work)"); !r.Succeeded(reply) { // it waits for another leader
			t.Errorf("a change after the leader died: %s", reply)
		}
		if reply := r.Command("STORE 1 +FLAGS ($Work)"); !r.Succeeded(reply) {
			t.Errorf("a change after the leader died: %s", reply)
		}
		if got := dropModSeq(mailbox(r)); got != dropModSeq(remembered) {
			t.Errorf("it shows\n%s\nand before\n%s", got, remembered)
		}
		remembered = mailbox(r)
	}
	leader.Start()
	c.Agree()
}

// mailbox is what a client remembers of INBOX.
func mailbox(r *harness.RawIMAP) string {
	var lines []string
	for _, command := range []string{"STATUS INBOX (UIDVALIDITY UIDNEXT MESSAGES UNSEEN HIGHESTMODSEQ)", "UID FETCH 1:* FLAGS"} {
		for line := range strings.Lines(harness.RecentFlag.ReplaceAllString(string(r.Command("%s", command)), "")) {
			if strings.HasPrefix(line, "* STATUS") || strings.Contains(line, "FETCH (UID") {
				lines = append(lines, strings.TrimSpace(line))
			}
		}
	}
	return strings.Join(lines, "\n")
}

// dropModSeq leaves out what a change changes.
func dropModSeq(mailbox string) string {
	head, rest, _ := strings.Cut(mailbox, "\n")
	return head[:strings.Index(head, "HIGHESTMODSEQ")] + rest
}

// TestTwoOfThreeDown: the one that is left refuses changes for now, shows what
// it has and says that this may be old; service is back by itself when another returns.
func TestTwoOfThreeDown(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	mails := harness.MailsTo("ann", 30, 3000)
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, mails[:20])
	c.Settle()
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	last := c.Nodes[2]
	refusesForNow(last, mails[20])
	last.Wait("saying that it is not ready", func() bool { return !last.Ready() })
	last.CheckInbox("ann", mails[:20])
	r := last.RawIMAP("ann")
	if reply := string(r.Command("EXAMINE INBOX")); !strings.Contains(reply, "* NO [UNAVAILABLE] This node is catching up or cut off") || !r.Succeeded([]byte(reply)) {
		t.Errorf("a mailbox that may be old is opened with %s", reply)
	}
	r.Close()
	var wg sync.WaitGroup
	for _, change := range []string{`STORE 1 +FLAGS (\Deleted)`, `COPY 1:5 Archive`, `UID MOVE 1 Archive`, "APPEND INBOX {5+}\r\nhello"} {
		wg.Go(func() { // each waits for a leader
			l, err := newLink(c, 2, "ann", password)
			if err != nil {
				t.Error(err)
				return
			}
			defer l.Close()
			_, _, selecting := l.do("SELECT INBOX")
			if _, out, err := l.do("%s", change); selecting != nil || out != refused || !strings.Contains(err.Error(), "NO [UNAVAILABLE]") {
				t.Errorf("%s is answered %v, %v", change, err, selecting)
			}
		})
	}
	wg.Wait()
	if out, err := last.Try("", "domain", "add", "other.example"); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("domain add: %s, %v", out, err)
	}
	c.Nodes[0].Start() // nobody does anything to the last one
	last.Wait("ready again by itself", last.Ready)
	harness.SendAll(t, last.At("smtp"), 2, mails[20:])
	c.Nodes[1].Start()
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", mails) // so the message that was refused is there once, by its second attempt
		s := n.RawIMAP("ann")
		if reply := string(s.Command("STATUS Archive (MESSAGES)")); !strings.Contains(reply, "(MESSAGES 0)") {
			t.Errorf("of what was refused there is: %s", reply)
		}
		s.Close()
	}
	c.Agree()
}

// refusesForNow waits until a message is answered with 451.
func refusesForNow(n *harness.Node, m harness.Mail) {
	n.T.Helper()
	n.Wait("refusing mail with 451", func() bool {
		s, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			return false
		}
		defer s.Close()
		var reply *textproto.Error
		err = s.Send(m)
		if err == nil {
			n.T.Error("a node without a majority took a message")
		}
		return errors.As(err, &reply) && reply.Code == 451
	})
}

// TestFollowersDiskFills: a follower that cannot write any more steps aside, and
// is like the others again when there is room.
func TestFollowersDiskFills(t *testing.T) {
	t.Parallel()
	disks := harness.SmallDisks(t, 3, "200m")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Data: func(i int) string { return filepath.Join(disks[i], "data") },
		Flags: []string{"--disk-reserve", "0", "--log-keep", "4MiB", "--log-snapshot", "4MiB", "--pack-size", "8MiB"}}, "ann")
	leader := c.Leader()
	full := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	ballast := harness.FillDisk(t, filepath.Dir(full.Data), 0)
	mails := harness.MailsTo("ann", 400, 20_000)
	harness.SendAll(t, leader.At("smtp"), 4, mails[:200]) // the other two are a majority
	full.Wait("out of the way", func() bool { return !full.Ready() })
	harness.SendAll(t, leader.At("smtp"), 4, mails[200:300])
	os.Remove(ballast)
	full.Wait("back", full.Ready)
	harness.SendAll(t, full.At("smtp"), 4, mails[300:])
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", mails)
	}
	c.Agree()
}

// TestTransfer hands leadership over under sessions of all kinds: none is lost,
// and each goes on in the middle of what it was doing.
func TestTransfer(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	var sessions []*harness.RawIMAP
	var senders []*harness.SMTPClient
	for _, n := range c.Nodes {
		r := n.RawIMAP("ann")
		defer r.Close()
		s, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		sessions, senders = append(sessions, r), append(senders, s)
	}
	var mails []harness.Mail
	for range 4 {
		now := harness.MailsTo("ann", len(senders), 2000)
		mails = append(mails, now...)
		for i, s := range senders {
			if err := errors.Join(s.Cmd(250, "MAIL FROM:<sender@elsewhere.example>"), s.Cmd(250, "RCPT TO:<%s>", now[i].To), s.Cmd(354, "DATA")); err != nil {
				t.Fatal(err)
			}
		}
		before := term(c)
		transfer(c)
		var wg sync.WaitGroup
		for i, s := range senders {
			wg.Go(func() {
				w := s.Text.DotWriter()
				w.Write(now[i].Raw)
				w.Close()
				if _, _, err := s.Text.ReadResponse(250); err != nil {
					t.Errorf("the session with node %d is not answered as if nothing had happened: %v", i, err)
				}
			})
		}
		for i, r := range sessions {
			if reply := r.Command("APPEND Drafts {5+}\r\nhello"); !r.Succeeded(reply) {
				t.Errorf("APPEND on node %d: %s", i, reply)
			}
		}
		wg.Wait()
		if after := term(c); after <= before {
			t.Errorf("somebody else leads in term %d, before it was %d", after, before)
		}
	}
	c.Settle()
	for i, r := range sessions {
		r.Command("NOOP")
		if reply := string(r.Command("STATUS Drafts (MESSAGES)")); !strings.Contains(reply, fmt.Sprintf("(MESSAGES %d)", len(mails))) {
			t.Errorf("node %d, of %d appended messages: %s", i, len(mails), reply)
		}
		c.Nodes[i].CheckInbox("ann", mails)
	}
}

// TestReadsWaitForAnElection: a read is answered although the leader freezes, and
// refused once there is no majority.
func TestReadsWaitForAnElection(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--heartbeat=500ms"}})
	c.Nodes[0].MakeShop()
	c.Settle()
	read := func(n *harness.Node) error {
		_, err := n.Try("", "sql", "-d", "shop", "-c", "SELECT count(*) FROM item")
		return err
	}
	leader := c.Leader()
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == leader })
	leader.Signal(syscall.SIGSTOP)
	defer leader.Kill()
	if err := read(others[0]); err != nil {
		t.Errorf("during the election: %v", err)
	}
	others[1].Kill()
	if err := read(others[0]); err == nil || !strings.Contains(err.Error(), "majority") {
		t.Errorf("without a majority: %v", err)
	}
}

// transfer has the leader hand over. On a busy machine another one may lead by
// the time it is asked.
func transfer(c *harness.Cluster) {
	c.T.Helper()
	var err error
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		if _, err = c.Leader().Try("", "cluster", "transfer"); err == nil {
			return
		}
	}
	c.T.Fatalf("nobody hands over: %v", err)
}

// term is the term of whoever leads.
func term(c *harness.Cluster) uint64 {
	c.T.Helper()
	s, err := c.Leader().Status()
	if err != nil {
		c.T.Fatal(err)
	}
	return s.Term
}

// TestAppendCut cuts large uploads in the middle, from both ends: nothing of
// them is there, and the whole one is taken afterwards.
func TestAppendCut(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	const size = 16 << 20
	text := harness.NewMail(harness.NextSeed.Add(1), size, "ann@"+domain).Raw[:size]
	n := c.Nodes[slices.Index(c.Nodes, c.Leader())%2+1] // one that forwards, mostly
	for _, end := range []string{"client", "node"} {
		r := n.RawIMAP("ann")
		fmt.Fprintf(r, "a APPEND INBOX {%d+}\r\n", size)
		if _, err := r.Write(text[:size*2/3]); err != nil {
			t.Fatal(err)
		}
		if end == "node" {
			n.Kill()
		}
		r.Close()
		if end == "node" {
			n.Start()
		}
	}
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", nil)
	}
	r := n.RawIMAP("ann")
	defer r.Close()
	if reply := r.Command("APPEND INBOX {%d+}\r\n%s", size, text); !r.Succeeded(reply) {
		t.Fatalf("the whole message: %s", reply)
	}
	c.Settle()
	for _, n := range c.Nodes {
		r := n.RawIMAP("ann")
		if reply := string(r.Command("FETCH 1:* (UID RFC822.SIZE)")); !strings.Contains(reply, fmt.Sprintf("* 1 FETCH (UID 1 RFC822.SIZE %d)", size)) {
			t.Errorf("there is %.300s", reply)
		}
		r.Close()
	}
	c.Agree()
}

// TestGarbageOnThePort: whoever is no node gets nothing from the port of the
// nodes, and keeps nobody from using it.
func TestGarbageOnThePort(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for i, n := range c.Nodes {
		for worker := range 4 {
			wg.Go(func() { throwGarbage(n.At("cluster"), uint64(4*i+worker), stop) })
		}
	}
	mails := harness.MailsTo("ann", 60, 3000)
	for i, n := range c.Nodes {
		harness.SendAll(t, n.At("smtp"), 2, mails[20*i:20*i+20])
	}
	for _, protocol := range []string{"trivet-raft", "http/1.1", ""} {
		for _, n := range c.Nodes {
			if got := takeWithout(n.At("cluster"), protocol); got > 0 {
				t.Errorf("without a certificate %q gives away %d octets", protocol, got)
			}
		}
	}
	close(stop)
	wg.Wait()
	c.Settle()
	c.Nodes[2].CheckInbox("ann", mails)
	c.Agree()
}

// throwGarbage connects and says what no node says.
func throwGarbage(addr string, seed uint64, stop <-chan struct{}) {
	random := rand.New(rand.NewPCG(seed, 9))
	var open []net.Conn
	defer func() {
		for _, conn := range open {
			conn.Close()
		}
	}()
	for {
		select {
		case <-stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if err != nil {
			continue
		}
		conn.SetDeadline(time.Now().Add(time.Second))
		garbage := make([]byte, random.IntN(4000))
		for i := range garbage {
			garbage[i] = byte(random.Uint32())
		}
		if random.IntN(2) == 0 {
			garbage = append([]byte{22, 3, 1, 0xff, 0xff, 1}, garbage...) // the head of a TLS handshake
		}
		conn.Write(garbage)
		if open = append(open, conn); len(open) > 20 { // and silence
			open[0].Close()
			open = open[1:]
		}
	}
}

// takeWithout connects without a certificate and counts what the node says. What it
// answers to h2, by which others join, is tested in node/cluster.
func takeWithout(addr, protocol string) int {
	config := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
	if protocol != "" {
		config.NextProtos = []string{protocol}
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", addr, config)
	if err != nil {
		return 0
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: node\r\n\r\n")
	got, _ := io.Copy(io.Discard, conn)
	return int(got)
}

// TestCertificatesOverTheYears: nodes renew their certificates by themselves,
// also one that was off until long after its own had expired.
func TestCertificatesOverTheYears(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	clock := func(i int) string { return filepath.Join(folder, fmt.Sprint(i)) }
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Env: func(i int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock(i)} }}, "ann")
	mails := harness.MailsTo("ann", 40, 2000)
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, mails[:10])
	c.Settle()
	certificate := func(i int) string {
		pem, err := os.ReadFile(filepath.Join(c.Nodes[i].Data, "cluster", "node.crt"))
		if err != nil {
			t.Fatal(err)
		}
		return string(pem)
	}
	away := c.Nodes[2]
	away.Stop()
	expired := certificate(2)
	for year := range 2 { // of 70 days
		before := []string{certificate(0), certificate(1)}
		for i := range c.Nodes {
			c.SetClock(clock(i), time.Duration(year+1)*70*24*time.Hour)
		}
		for i, n := range c.Nodes[:2] {
			n.Wait("renewed", func() bool { return certificate(i) != before[i] })
		}
		harness.SendAll(t, c.Nodes[year].At("smtp"), 2, mails[10+10*year:20+10*year])
	}
	away.Start()
	if certificate(2) == expired {
		t.Error("a node that was off for 140 days has its old certificate")
	}
	c.Nodes[0].Stop() // whose new certificate is judged when it connects again
	c.Nodes[0].Start()
	harness.SendAll(t, away.At("smtp"), 2, mails[30:])
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", mails)
	}
}
