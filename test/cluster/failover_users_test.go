package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/emersion/go-imap/v2/imapclient"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// A client gives an attempt up after attemptSeconds, and pauses before the next. Only the benchmark
// has a machine to itself.
var (
	attemptSeconds = harness.Size(6, 2)
	attemptTime    = time.Duration(attemptSeconds) * time.Second
	attemptPause   = time.Duration(harness.Size(700, 100)) * time.Millisecond
)

// serviceUser is a client that repeats one task, and reconnects when it fails.
type serviceUser struct {
	name    string
	attempt func(n int) error
	verify  func(acknowledged []int) // may be nil

	mu           sync.Mutex
	acknowledged []int
	failure      error
	succeeded    time.Time
	gap, worst   time.Duration // between successes: during this outage, and during any
}

func (u *serviceUser) run(ctx context.Context) {
	for n := 1; ctx.Err() == nil; n++ {
		u.record(n, u.attempt(n))
		time.Sleep(attemptPause)
	}
}

func (u *serviceUser) record(n int, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.failure = err
	if err == nil {
		u.acknowledged = append(u.acknowledged, n)
		u.gap = max(u.gap, time.Since(u.succeeded))
		u.succeeded = time.Now()
	}
}

func (u *serviceUser) progress() (successes int, failure error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.acknowledged), u.failure
}

type serviceUsers struct {
	t    *testing.T
	all  []*serviceUser
	stop func()
}

func startUsers(in *installation) serviceUsers {
	trust := in.trust()
	ctx, cancel := context.WithCancel(in.t.Context())
	var running sync.WaitGroup
	users := serviceUsers{t: in.t,
		all: []*serviceUser{postfixUser(in), idleUser(in, trust), psqlUser(in, trust), browserUser(in)},
		stop: func() {
			cancel()
			running.Wait()
		}}
	in.t.Cleanup(users.stop)
	for _, u := range users.all {
		running.Go(func() { u.run(ctx) })
	}
	return users
}

// trust returns the cluster's certificate, once it names all nodes and so stays as it is.
func (in *installation) trust() string {
	for _, n := range in.Nodes {
		harness.Office{Node: n}.Until("certificate show", "mx3.example.org")
	}
	return in.run(in.Nodes[0], "certificate", "show")
}

// awaitSuccess waits until each client has completed an attempt that it began after the call.
func (users serviceUsers) awaitSuccess() {
	before := map[*serviceUser]int{}
	for _, u := range users.all {
		before[u], _ = u.progress()
	}
	for _, u := range users.all {
		awaitLong(users.t, u.name, func() error {
			if successes, failure := u.progress(); successes < before[u]+2 {
				return fmt.Errorf("its latest attempt: %v", failure)
			}
			return nil
		})
	}
}

// awaitLong is like await.Success, but outlasts a browser's own timeouts and the hold on a node that
// has failed repeatedly.
func awaitLong(t *testing.T, what string, check func() error) {
	t.Helper()
	for begun := time.Now(); check() != nil && time.Since(begun) < 2*patience; {
		time.Sleep(harness.Backoff(begun))
	}
	await.Success(t, what, check)
}

func (users serviceUsers) resetGaps() {
	for _, u := range users.all {
		u.mu.Lock()
		u.gap = 0
		u.mu.Unlock()
	}
}

// gaps formats each client's longest gap since resetGaps, and the longest that gaps has seen.
func (users serviceUsers) gaps() (latest, worst string) {
	for _, u := range users.all {
		u.mu.Lock()
		u.worst = max(u.worst, u.gap)
		latest += fmt.Sprintf("  %s %4.1f s", u.name, u.gap.Seconds())
		worst += fmt.Sprintf("  %s %4.1f s", u.name, u.worst.Seconds())
		u.mu.Unlock()
	}
	return latest, worst
}

func (users serviceUsers) verify() {
	for _, u := range users.all {
		if u.verify != nil {
			u.verify(u.acknowledged)
		}
	}
}

// checkOnce fails the test unless stored has "<N>" once for each acknowledged attempt, and at most once for
// the others.
func checkOnce(t *testing.T, stored string, acknowledged []int) {
	t.Helper()
	for n := range slices.Max(acknowledged) + 1 {
		count := strings.Count(stored, fmt.Sprintf("<%d>", n))
		if count > 1 || count == 0 && slices.Contains(acknowledged, n) {
			t.Errorf("attempt %d is stored %d times", n, count)
		}
	}
}

// checkSubjects applies checkOnce to a mailbox of each node.
func (in *installation) checkSubjects(mailbox string, acknowledged []int) {
	for _, n := range in.Nodes {
		c := n.RawIMAP("ann")
		c.Must("EXAMINE " + mailbox)
		checkOnce(in.t, string(c.Command("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")), acknowledged)
	}
}

func numberedMail(n int) []byte {
	return fmt.Appendf(nil, "From: sender@elsewhere.example\r\nTo: ann@%s\r\nSubject: Order <%d>\r\n"+
		"Message-ID: <%[2]d@elsewhere.example>\r\nDate: %s\r\n\r\nThank you.\r\n", domain, n, time.Now().Format(time.RFC1123Z))
}

// postfixUser hands Postfix a message, and waits until Postfix has delivered it.
func postfixUser(in *installation) *serviceUser {
	const address = harness.EnclaveHost + ":2525"
	settings := "relayhost = [" + readmeName + "]\nmynetworks = " + harness.EnclaveHost + "\n" +
		"in_flow_delay = 0\nsmtp_connection_cache_on_demand = no\n"
	for step := range strings.FieldsSeq("connect helo starttls mail rcpt data_init data_xfer data_done rset quit") {
		settings += fmt.Sprintf("smtp_%s_timeout = %ds\n", step, attemptSeconds)
	}
	postfix := harness.RunPostfix(in.t, address, "post.example", settings, "")
	return &serviceUser{name: "Postfix",
		attempt: func(n int) error {
			c, err := harness.DialSMTP(address)
			if err != nil {
				return err
			}
			defer c.Close()
			err = c.Send(harness.Mail{To: "ann@" + domain, Raw: numberedMail(n)})
			postfix.Deliver()
			return err
		},
		verify: func(acknowledged []int) { in.checkSubjects("INBOX", acknowledged) },
	}
}

// idler has two IMAP connections. One appends a message while the other waits for it in IDLE.
type idler struct {
	tls     *tls.Config
	clients []*imapclient.Client
	exists  chan struct{}
}

func idleUser(in *installation, trust string) *serviceUser {
	i := &idler{tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	i.tls.RootCAs.AppendCertsFromPEM([]byte(trust))
	return &serviceUser{name: "IMAP", attempt: i.attempt,
		verify: func(acknowledged []int) { in.checkSubjects("Drafts", acknowledged) }}
}

func (i *idler) attempt(n int) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), attemptTime)
	defer cancel()
	fresh := i.clients == nil
	if fresh {
		err = i.connect(ctx)
	}
	clients := i.clients
	keep := context.AfterFunc(ctx, func() {
		for _, c := range clients {
			c.Close()
		}
	})
	if err == nil && fresh {
		err = i.logIn()
	}
	if err == nil {
		err = i.exchange(ctx, numberedMail(n))
	}
	if err != nil || !keep() {
		i.clients = nil
	}
	return err
}

func (i *idler) connect(ctx context.Context) error {
	exists := make(chan struct{}, 1)
	i.exists = exists
	handler := &imapclient.UnilateralDataHandler{Mailbox: func(data *imapclient.UnilateralDataMailbox) {
		if data.NumMessages != nil && len(exists) == 0 {
			exists <- struct{}{}
		}
	}}
	for range 2 {
		conn, err := (&tls.Dialer{Config: i.tls}).DialContext(ctx, "tcp", net.JoinHostPort(readmeName, "993"))
		if err != nil {
			return err
		}
		i.clients = append(i.clients, imapclient.New(conn, &imapclient.Options{UnilateralDataHandler: handler}))
	}
	return nil
}

func (i *idler) logIn() error {
	for _, c := range i.clients {
		if err := c.Login("ann@"+domain, password).Wait(); err != nil {
			return err
		}
	}
	if _, err := i.clients[0].Select("Drafts", nil).Wait(); err != nil {
		return err
	}
	_, err := i.clients[0].Idle()
	return err
}

func (i *idler) exchange(ctx context.Context, message []byte) error {
	command := i.clients[1].Append("Drafts", int64(len(message)), nil)
	_, err := command.Write(message)
	if err := errors.Join(err, command.Close()); err != nil {
		return err
	}
	if _, err := command.Wait(); err != nil {
		return err
	}
	select {
	case <-i.exists:
		return nil
	case <-ctx.Done():
		return errors.New("IDLE did not announce the message")
	}
}

// psqlUser inserts a row with the manual's connection string.
func psqlUser(in *installation, trust string) *serviceUser {
	target := fmt.Sprintf("host=%s dbname=shop user=ann@%s password='%s' sslmode=verify-full sslrootcert=%s "+
		"target_session_attrs=read-write connect_timeout=%d tcp_user_timeout=%[5]d000",
		readmeName, domain, password, harness.NewClient(in.t, "psql").Write("trust.pem", trust), attemptSeconds)
	return &serviceUser{name: "psql",
		attempt: func(n int) error {
			ctx, cancel := context.WithTimeout(context.Background(), attemptTime*3/2)
			defer cancel()
			insert := fmt.Sprintf("INSERT INTO sale VALUES (%d)", n)
			if out, err := need.CommandContext(ctx, in.t, "psql", "-X", target, "-c", insert).CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		},
		verify: func(acknowledged []int) {
			for _, n := range in.Nodes {
				checkOnce(in.t, in.run(n, "sql", "-d", "shop", "-c", "SELECT '<' || n || '>' FROM sale"), acknowledged)
			}
		},
	}
}

// browserUser logs in once. It then fetches a page that needs the session, from a node that is ready.
func browserUser(in *installation) *serviceUser {
	b := browser.New(in.t, in.Nodes[0])
	b.URL = "https://" + readmeName
	await.True(in.t, "the service", func() bool { return harness.Answers(readmeName + ":443") })
	b.Open("/login")
	b.LogIn("ann@"+domain, password)
	b.Text("Inbox")
	b.Open("/account")
	script := fmt.Sprintf(`for (const path of [location.pathname, '/readyz']) {
		const response = await fetch(path, {cache: 'no-store', redirect: 'error', signal: AbortSignal.timeout(%d)});
		const text = await response.text();
		if (!response.ok) throw new Error(text.slice(0, 200));
	}`, attemptTime.Milliseconds())
	return &serviceUser{name: "Chromium", attempt: func(int) error {
		_, err := chromedp.Run(b.Tab, chromedp.Evaluate[bool]("(async () => {"+script+"; return true})()", chromedp.EvalAwaitPromise))
		return err
	}}
}
