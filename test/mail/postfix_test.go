package mail

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/textproto"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// The outcomes for a recipient. "delivered" is followed by the place.
const (
	outcomeDeferred = "deferred"
	outcomeBounced  = "bounced"
	outcomeRefused  = "refused" // in the session
	outcomeStored   = "delivered to the mailbox"
)

const (
	comparedDomain = "home.test"
	deviceAddress  = "127.0.0.3" // may submit without a login
	outsideAddress = "127.0.0.4"

	// stepTimeout is how long both servers wait for a reply.
	stepTimeout = 10 * time.Second
)

// TestBesidePostfix hands the same generated messages to Trivet and to Postfix, in the same generated
// world, and compares the outcome for each recipient. The namespace has no route outside.
// TRIVET_POSTFIX_CASES sets the number of cases. Each has its own seed, from TRIVET_SEED on.
func TestBesidePostfix(t *testing.T) {
	t.Parallel()
	need.Program(t, "postfix")

	count, err := strconv.Atoi(cmp.Or(os.Getenv("TRIVET_POSTFIX_CASES"), "60"))
	if err != nil {
		t.Fatal(err)
	}

	harness.Enclave(t, 0, func(network *harness.Network) {
		world := newFarWorld(t, network)
		var cases []*mailCase
		for _, seed := range seeds.List(count) {
			c := generateCase(seed)
			world.add(c)
			cases = append(cases, c)
		}

		ours, theirs := startTrivet(t), startPostfix(t)
		ours.take(cases)
		theirs.take(cases)
		ours.settle(t, world)
		theirs.settle(t, world)

		compareOutcomes(t, cases, ours, theirs)
		compareTransmissions(t, world, cases, ours, theirs)
	})
}

func compareOutcomes(t *testing.T, cases []*mailCase, ours, theirs *comparedServer) {
	totals := map[string]int{}
	for _, c := range cases {
		for _, to := range c.recipients {
			got, postfix := ours.outcomes[to], theirs.outcomes[to]
			want := cmp.Or(c.listed.outcome, postfix)
			kind, _, _ := strings.Cut(got, " ")
			totals[kind]++

			if got != want {
				t.Errorf("%s, %q: got %s, want %s; Postfix: %s", to, c.traits, got, want, postfix)
				break
			}
		}

		last := c.recipients[len(c.recipients)-1]
		if c.listed.outcome == theirs.outcomes[last] {
			t.Errorf("%s, %q: Postfix too: %s; want the listed difference", last, c.traits, c.listed.outcome)
		}
	}
	t.Logf("%d cases; recipients: %v", len(cases), totals)
}

// compareTransmissions checks that Trivet sends a message no more often than Postfix. A listed difference
// may use both sessions of an attempt.
func compareTransmissions(t *testing.T, world *farWorld, cases []*mailCase, ours, theirs *comparedServer) {
	world.mu.Lock()
	defer world.mu.Unlock()

	for _, c := range cases {
		for _, to := range c.recipients {
			got, most := len(world.transmissions[ours.name+" "+to]), len(world.transmissions[theirs.name+" "+to])
			switch {
			case c.listed.row != "":
				most = 2
			case len(c.body) > 1000 || len(c.header) > 1000: // any refusal may be about a long line
				most *= 2
			case strings.Contains(fmt.Sprint(c.traits), "END: 50"): // or a syntax error about BDAT
				most++
			}

			if got > most {
				t.Errorf("%s, %q: %d transmissions, want at most %d", to, c.traits, got, most)
			}
		}
	}
}

// Each difference that the comparison allows has a row in the reference.
func TestDifferencesFromPostfixAreListed(t *testing.T) {
	t.Parallel()
	reference, err := os.ReadFile("../../docs/reference/smtp.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, d := range listedDifferences {
		if !strings.Contains(string(reference), "\n| "+d.row+" |") {
			t.Errorf("the reference has no row %q", d.row)
		}
	}
}

// comparedServer is Trivet or Postfix.
type comparedServer struct {
	name    string // in EHLO
	address string
	// report returns what the server itself says of its recipients, and whether it has tried them all.
	report func(accepted int) (outcomes map[string]string, done bool)

	mu       sync.Mutex
	accepted []string
	outcomes map[string]string // by recipient
}

// take hands the messages of all cases to the server.
func (s *comparedServer) take(cases []*mailCase) {
	const clients = 16
	s.outcomes = map[string]string{}

	var running sync.WaitGroup
	for some := range slices.Chunk(cases, len(cases)/clients+1) {
		running.Go(func() {
			for _, c := range some {
				s.note(c, c.converse(s.address))
			}
		})
	}
	running.Wait()
}

func (s *comparedServer) note(c *mailCase, accepted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, to := range c.recipients {
		if accepted {
			s.accepted = append(s.accepted, to)
		} else {
			s.outcomes[to] = outcomeRefused
		}
	}
}

// settle waits for the first attempts, and notes their outcomes. A recipient who has none, or
// several, shows as such.
func (s *comparedServer) settle(t *testing.T, world *farWorld) {
	begun := time.Now()
	reported, done := s.report(len(s.accepted))
	for !done {
		if time.Since(begun) > 2*time.Minute {
			t.Errorf("%s has not tried all of its %d recipients", s.name, len(s.accepted))
			break
		}
		time.Sleep(3 * harness.Backoff(begun))
		reported, done = s.report(len(s.accepted))
	}

	for _, to := range s.accepted {
		all := world.arrivalsOf(s.name, to)
		if reported[to] != "" {
			all = append(all, reported[to])
		}
		s.outcomes[to] = cmp.Or(strings.Join(all, " and "), "lost")
	}
}

func startTrivet(t *testing.T) *comparedServer {
	const name = "trivet." + comparedDomain
	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t),
		Flags: []string{"--resolver", harness.EnclaveHost, "--deliver-to-private", "on", "--queue-ipv6", "on",
			"--hostname", name, "--submission-messages", "0", "--submission-recipients", "0",
			"--queue-timeout=" + stepTimeout.String()}}
	n.Command(harness.Password, "setup", "ann@"+comparedDomain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)

	n.Command("", "device", "add", deviceAddress, "ann@"+comparedDomain)
	n.Command("", "spam", "policy", "ann@"+comparedDomain, "--filter", "off")

	return &comparedServer{name: name, address: n.At("smtp"),
		report: func(int) (map[string]string, bool) { return trivetReport(n) }}
}

var (
	bouncedRecipient = regexp.MustCompile(`Final-Recipient: \S+ (.+)\r\nAction: failed`)
	storedRecipient  = regexp.MustCompile(`(?s)for <(ann\+\d+@[^>]+)>.*` + lastLine)
)

func trivetReport(n *harness.Node) (map[string]string, bool) {
	outcomes := map[string]string{}
	queue := n.Queue("--limit", "1000")
	if queue.Next != 0 {
		return nil, false
	}
	for _, r := range queue.Recipients {
		if r.Attempts == 0 || queue.Totals.Reports > 0 {
			return nil, false
		}
		outcomes[r.Address] = outcomeDeferred
	}

	for _, m := range n.InboxOf("ann@" + comparedDomain) {
		for _, match := range bouncedRecipient.FindAllStringSubmatch(m, -1) {
			outcomes[match[1]] += outcomeBounced
		}
		if match := storedRecipient.FindStringSubmatch(m); match != nil {
			outcomes[match[1]] += outcomeStored
		}
	}
	return outcomes, true
}

// postfixSettings leave Postfix's workarounds at their defaults. They fix the order of addresses,
// and let it fall back to clear text once a message is a second old.
const postfixSettings = `inet_protocols = all
smtp_bind_address =
smtp_host_lookup = dns
myorigin = $mydomain
mynetworks = ` + deviceAddress + `
smtpd_relay_restrictions = permit_mynetworks, reject_unauth_destination
local_recipient_maps =
local_transport = discard
in_flow_delay = 0
smtpd_tls_security_level = may
smtp_randomize_addresses = no
smtp_address_preference = ipv6
minimal_backoff_time = 1s
queue_run_delay = 1h
`

var postfixStatus = regexp.MustCompile(`: to=<([^>]*\d[^>]*?)\.?>, .*?status=(\w+)`)

func startPostfix(t *testing.T) *comparedServer {
	certificate, key := rsaCertificate(t)
	settings := postfixSettings + "smtpd_tls_chain_files = " + key + ", " + certificate + "\n"
	for step := range strings.FieldsSeq("helo starttls mail rcpt data_init data_done rset quit") {
		settings += fmt.Sprintf("smtp_%s_timeout = %v\n", step, stepTimeout)
	}
	address := freeport.Addr(t)
	p := harness.RunPostfix(t, address, comparedDomain, settings, "")

	report := func(accepted int) (map[string]string, bool) {
		outcomes := map[string]string{}
		for _, match := range postfixStatus.FindAllStringSubmatch(p.Log(), -1) {
			switch to, status := match[1], match[2]; {
			case status != "sent":
				outcomes[to] = status
			case strings.HasSuffix(to, "@"+comparedDomain):
				outcomes[to] = outcomeStored
			default:
				outcomes[to] = "" // the far server must confirm it
			}
		}
		return outcomes, len(outcomes) >= accepted
	}
	return &comparedServer{name: "mx." + comparedDomain, address: address, report: report}
}

// rsaCertificate returns the files of a new certificate and of its key.
func rsaCertificate(t *testing.T) (certificate, key string) {
	dir := t.TempDir()
	certificate, key = dir+"/cert.pem", dir+"/key.pem"

	out, err := harness.Tool(t, "", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes",
		"-subj", "/CN=far.test", "-keyout", key, "-out", certificate)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return certificate, key
}

// converse plays the client of a case, and reports whether its message was accepted.
func (c *mailCase) converse(address string) bool {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.client)}}
	conn, err := dialer.Dial("tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * time.Minute))

	text := textproto.NewConn(conn)
	say := func(line string) bool {
		text.W.WriteString(line)
		text.W.Flush()
		code, _, err := text.ReadResponse(0)
		return err == nil && code < 400
	}

	say("")
	if c.tls != nil {
		say("EHLO client.test\r\n")
		say("STARTTLS\r\n")
		text = textproto.NewConn(tls.Client(conn, c.tls))
	}
	for _, line := range c.preamble {
		say(line + c.newline) // the client ignores these replies
	}

	for _, line := range c.commands() {
		if !say(line + c.newline) {
			return false
		}
	}
	time.Sleep(c.delay)
	return say(c.header+c.separator+c.body+lastLine+c.end) && say("QUIT\r\n")
}

func (c *mailCase) commands() (lines []string) {
	if c.hello != "" {
		lines = append(lines, c.hello)
	}
	lines = append(lines, strings.ReplaceAll(c.mail, "%s", c.sender)+c.parameters)
	for _, to := range c.recipients {
		lines = append(lines, fmt.Sprintf(c.rcpt, to))
	}
	return append(lines, "DATA")
}
