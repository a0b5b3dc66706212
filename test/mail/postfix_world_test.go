package mail

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"trivet/test/internal/harness"
)

// farWorld is the name server and the mail servers of the generated domains.
type farWorld struct {
	t           *testing.T
	certificate tls.Certificate
	addresses   int // given out so far

	mu            sync.Mutex
	records       map[string][]dns.RR
	failures      map[string]int         // response codes, by "NAME TYPE"
	arrivals      map[string][]string    // by "CLIENT RECIPIENT"
	transmissions map[string][]time.Time // likewise; accepted or not
}

func newFarWorld(t *testing.T, network *harness.Network) *farWorld {
	network.Must("-6 route add local 2001:db8::/64 dev lo")

	certificate, err := tls.LoadX509KeyPair(rsaCertificate(t))
	if err != nil {
		t.Fatal(err)
	}
	w := &farWorld{t: t, certificate: certificate, records: map[string][]dns.RR{},
		failures: map[string]int{}, arrivals: map[string][]string{}, transmissions: map[string][]time.Time{}}

	packets, err := net.ListenPacket("udp", harness.EnclaveHost+":53")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { packets.Close() })
	packets.(*net.UDPConn).SetReadBuffer(4 << 20)
	go dns.ActivateAndServe(nil, packets, w)
	return w
}

// ServeDNS answers as a recursive resolver does.
func (w *farWorld) ServeDNS(out dns.ResponseWriter, query *dns.Msg) {
	w.mu.Lock()
	defer w.mu.Unlock()

	answer := new(dns.Msg).SetReply(query)
	answer.RecursionAvailable = true
	name, kind := strings.ToLower(query.Question[0].Name), query.Question[0].Qtype
	for _, r := range w.records[name] {
		if alias, ok := r.(*dns.CNAME); ok {
			answer.Answer = append(answer.Answer, r)
			name = alias.Target
		}
	}

	for _, r := range w.records[name] {
		if r.Header().Rrtype == kind {
			answer.Answer = append(answer.Answer, r)
		}
	}
	if len(w.records[name]) == 0 {
		answer.Rcode = dns.RcodeNameError
	}
	if code, fails := w.failures[name+" "+dns.TypeToString[kind]]; fails {
		answer.Rcode = code
		answer.Answer = nil
	}
	out.WriteMsg(answer)
}

func (w *farWorld) record(name, format string, args ...any) {
	r, err := dns.NewRR(name + " 600 IN " + fmt.Sprintf(format, args...))
	if err != nil {
		w.t.Fatal(err)
	}
	w.records[name] = append(w.records[name], r)
}

// add publishes the domain of a case, and starts its servers.
func (w *farWorld) add(c *mailCase) {
	w.mu.Lock()
	defer w.mu.Unlock()

	domain := c.domain + "."
	switch c.dns {
	case "no such domain":
		return
	case "null MX":
		w.record(domain, "MX 0 .")
		return
	case "no MX":
		w.addHost(domain, c.hosts[0])
		return
	case "MX lookup fails":
		w.failures[domain+" MX"] = dns.RcodeServerFailure
	case "MX lookup is refused":
		w.failures[domain+" MX"] = dns.RcodeRefused
	case "domain is a CNAME":
		w.record(domain, "CNAME real.%s", domain)
		domain = "real." + domain
	}

	for i, h := range c.hosts {
		name := fmt.Sprintf("mx%d.%s", i+1, domain)
		w.record(domain, "MX %d %s", 10*i, w.addHost(name, h))
	}
}

// addHost returns the name for the host's MX record.
func (w *farWorld) addHost(name string, h *farHost) string {
	owner := name
	switch h.dns {
	case "no address":
		return name
	case "MX is an address":
		h.servers[0].ipv6 = false
		return w.listen(h.servers[0]) + "."
	case "host is a CNAME":
		owner = "real." + name
		w.record(name, "CNAME %s", owner)
	case "A lookup fails":
		w.failures[name+" A"] = dns.RcodeServerFailure
	case "AAAA lookup fails":
		w.failures[name+" AAAA"] = dns.RcodeServerFailure
	}

	for _, s := range h.servers {
		if s.ipv6 {
			w.record(owner, "AAAA %s", w.listen(s))
		} else {
			w.record(owner, "A %s", w.listen(s))
		}
	}
	return name
}

// listen starts a server at a new address on loopback, and returns the address.
func (w *farWorld) listen(s *farServer) string {
	w.addresses++
	ip := fmt.Sprintf("127.1.%d.%d", w.addresses/250, w.addresses%250+1)
	if s.ipv6 {
		ip = fmt.Sprintf("2001:db8::%x", w.addresses)
	}
	if s.down {
		return ip
	}

	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_FREEBIND, 1) })
	}}
	l, err := config.Listen(w.t.Context(), "tcp", net.JoinHostPort(ip, "25"))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go (&farSession{farServer: s, world: w, conn: conn, text: textproto.NewConn(conn)}).run()
		}
	}()
	return ip
}

func (w *farWorld) arrivalsOf(client, recipient string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.arrivals[client+" "+recipient])
}

// farHost is a name in an MX record.
type farHost struct {
	dns     string // what is odd about its records
	servers []*farServer
}

// farServer describes the mail server at one address.
type farServer struct {
	place      string
	ipv6, down bool
	extensions []string
	tls        *tls.Config // nil: STARTTLS is not offered
	// replies replace the usual ones. A key is a command, or CONNECT, HANDSHAKE, "EHLO in TLS",
	// "RCPT r2" or END. A value may also be hang or hangUp.
	replies       map[string]string
	maxRecipients int
	tooMany       string // the reply beyond maxRecipients
	maxLine       int
}

const (
	hang   = "hang"
	hangUp = "hang up"
)

type farSession struct {
	*farServer
	world *farWorld
	conn  net.Conn
	text  *textproto.Conn

	client     string
	encrypted  bool
	hasSender  bool
	recipients []string
}

func (s *farSession) run() {
	defer s.conn.Close()

	if !s.reply("CONNECT", "220 far.test ESMTP") {
		return
	}
	for {
		line, err := s.text.ReadLine()
		if err != nil {
			return
		}
		verb, argument, _ := strings.Cut(line, " ")
		s.execute(verb, argument)
	}
}

// reply answers a step, and reports whether the answer was positive.
func (s *farSession) reply(step, usual string) bool {
	reply := cmp.Or(s.replies[step], usual)
	switch reply {
	case hang:
		s.conn.SetDeadline(time.Now().Add(2 * stepTimeout))
		io.Copy(io.Discard, s.conn)
	case hangUp:
	default:
		s.text.PrintfLine("%s", reply)
	}

	if reply == hang || reply == hangUp || strings.HasPrefix(reply, "421") {
		s.conn.Close()
		s.text.R.Discard(s.text.R.Buffered())
	}
	return reply[0] == usual[0] && reply[0] < '4'
}

func (s *farSession) execute(verb, argument string) {
	switch verb {
	case "EHLO":
		s.client = argument
		s.ehlo()
	case "HELO":
		s.client = argument
		s.reply(verb, "250 far.test")
	case "STARTTLS":
		s.startTLS()
	case "MAIL":
		s.recipients = nil
		s.hasSender = s.reply(verb, "250 2.1.0 Ok")
	case "RCPT":
		s.rcpt(argument[strings.Index(argument, "<")+1 : strings.Index(argument, ">")])
	case "DATA":
		s.data()
	case "BDAT":
		s.bdat(argument)
	case "QUIT":
		s.reply(verb, "221 Bye")
	default:
		s.reply(verb, "250 Ok")
	}
}

func (s *farSession) ehlo() {
	step, lines := "EHLO", append([]string{"250-far.test"}, s.extensions...)
	if s.encrypted {
		step = "EHLO in TLS"
	} else if s.tls != nil {
		lines = append(lines, "STARTTLS")
	}
	s.reply(step, strings.Join(lines, "\r\n250-")+"\r\n250 HELP")
}

func (s *farSession) startTLS() {
	if !s.reply("STARTTLS", "220 Go ahead") {
		return
	}
	if s.replies["HANDSHAKE"] != "" {
		s.text.R.Peek(1)
		s.reply("HANDSHAKE", hangUp)
		s.conn.Close()
		return
	}

	config := s.tls.Clone()
	config.Certificates = []tls.Certificate{s.world.certificate}
	s.text = textproto.NewConn(tls.Server(s.conn, config))
	s.encrypted = true
}

func (s *farSession) rcpt(address string) {
	local, _, _ := strings.Cut(address, "@")
	step := "RCPT " + local
	if s.replies[step] == "" {
		step = "RCPT"
	}

	switch {
	case !s.hasSender:
		s.reply("", "503 5.5.1 MAIL first")
	case s.maxRecipients > 0 && len(s.recipients) == s.maxRecipients:
		s.reply("", s.tooMany)
	case s.reply(step, "250 2.1.5 Ok"):
		s.recipients = append(s.recipients, address)
	}
}

func (s *farSession) data() {
	if len(s.recipients) == 0 {
		s.reply("", "554 5.5.1 No valid recipients")
		return
	}
	if !s.reply("DATA", "354 Go ahead") {
		return
	}

	message, err := s.text.ReadDotBytes()
	if err == nil {
		s.end("END", message)
	}
}

// bdat reads a message, which is small enough for one chunk.
func (s *farSession) bdat(argument string) {
	size, _ := strconv.Atoi(strings.TrimSuffix(argument, " LAST"))
	message := make([]byte, size)
	if _, err := io.ReadFull(s.text.R, message); err != nil {
		return
	}

	if s.replies["BDAT"] != "" {
		s.end("BDAT", message)
	} else {
		s.end("END", message)
	}
}

func (s *farSession) end(step string, message []byte) {
	for line := range bytes.Lines(message) {
		if s.maxLine > 0 && len(line) > s.maxLine {
			s.reply("", "550 Maximum line length exceeded")
			return
		}
	}

	if step == "END" { // a refusal of BDAT or of long lines rightly leads to another form
		s.countTransmission()
	}
	if cmp.Or(s.replies[step], "250")[0] == '2' {
		s.store(message)
	}
	s.reply(step, "250 2.0.0 Ok")
}

// countTransmission counts those of the first attempt. Trivet makes its second after a minute.
func (s *farSession) countTransmission() {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, to := range s.recipients {
		key := s.client + " " + to
		if earlier := s.world.transmissions[key]; earlier == nil || time.Since(earlier[0]) < time.Minute {
			s.world.transmissions[key] = append(earlier, time.Now())
		}
	}
}

func (s *farSession) store(message []byte) {
	outcome := "delivered to " + s.place
	if s.encrypted {
		outcome += " with TLS"
	}
	if !bytes.Contains(message, []byte(lastLine)) {
		outcome += " in part"
	}

	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, to := range s.recipients {
		key := s.client + " " + to
		s.world.arrivals[key] = append(s.world.arrivals[key], outcome)
	}
}
