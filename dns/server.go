package dns

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"trivet/internal/base/work"
)

// A server counts as down after downAfter consecutive timeouts and a failed query for the root. It
// then gets one query per back-off interval, which grows to maxBackoff.
const (
	downAfter  = 3
	maxBackoff = 30 * time.Second
	// maxStray is the number of unrelated datagrams ignored while waiting for a reply.
	maxStray = 16
	// udpBytes is the largest UDP reply that avoids IP fragmentation (DNS flag day 2020).
	udpBytes = 1232
)

var backoff = work.Backoff{First: time.Second, Max: maxBackoff}

// server is a recursive server and its health.
type server struct {
	address string
	trusted bool
	clock   func() time.Time

	mu       sync.Mutex
	failures int // consecutive
	probes   int // consecutive failed ones
	interval time.Duration
	next     time.Time // when a server that is down may be queried again
}

// ready reports whether s may be queried now.
func (s *server) ready() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failures < downAfter {
		return true
	}
	now := s.clock()
	if now.Before(s.next) {
		return false
	}
	s.next = now.Add(s.interval) // let only this query through until the next interval
	return true
}

// answered resets the failure count and the back-off.
func (s *server) answered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures, s.probes, s.interval = 0, 0, 0
}

// missed counts an unanswered query, and reports whether s seems to be down.
func (s *server) missed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures++
	return s.failures >= downAfter
}

// backOff doubles the interval between queries to s.
func (s *server) backOff() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probes++
	s.interval = backoff.After(s.probes)
	s.next = s.clock().Add(s.interval)
}

// probe decides, after an unanswered query, whether s is down. A healthy recursive server also
// stays silent when a name's authoritative servers do, so the owner of such a name could otherwise
// block all lookups. probe therefore queries the root NS records, which every recursive server has.
func (s *server) probe(ctx context.Context, timeout time.Duration) {
	if !s.missed() {
		return
	}
	root := question{dns.TypeNS, "."}
	if _, err := s.exchange(context.WithoutCancel(ctx), "udp", timeout, root.message()); err != nil {
		s.backOff()
		return
	}
	s.answered()
}

// ask sends a query to the servers in turn until one answers.
func (r *Resolver) ask(ctx context.Context, q question) *answer {
	if len(r.servers) == 0 {
		return &answer{failure: failure(q.name, "", errNoServer)}
	}
	last := &answer{failure: failure(q.name, "", errServersDown)}
	for i := range r.cfg.Attempts {
		s := r.servers[i%len(r.servers)]
		if !s.ready() {
			continue
		}
		a := s.ask(ctx, r.cfg.Timeout, q)
		if a.failure == nil {
			return a
		}
		last = a
		if ctx.Err() != nil {
			break
		}
	}
	return last
}

// ask sends a query to s over UDP, and repeats it over TCP if the reply is truncated (RFC 1035
// section 4.2, RFC 7766).
func (s *server) ask(ctx context.Context, timeout time.Duration, q question) *answer {
	message := q.message()
	reply, err := s.exchange(ctx, "udp", timeout, message)
	if err == nil && reply.Truncated {
		reply, err = s.exchange(ctx, "tcp", timeout, message)
	}
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) {
			s.probe(ctx, timeout)
		}
		return &answer{failure: failure(q.name, s.address, err)}
	}
	s.answered()
	return read(q, reply, s)
}

// message builds the query. It sets AD to learn whether the answer was validated (RFC 6840 section
// 5.7). It does not set DO, because the signatures are not needed.
func (q question) message() *dns.Msg {
	m := new(dns.Msg).SetQuestion(q.name, q.qtype)
	m.SetEdns0(udpBytes, false) // RFC 6891
	m.AuthenticatedData = true
	return m
}

// exchange sends message and waits for its answer.
func (s *server) exchange(ctx context.Context, network string, timeout time.Duration, message *dns.Msg) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var dialer net.Dialer
	// Use a new socket for each query, so that the source port is as random as the ID (RFC 5452).
	conn, err := dialer.DialContext(ctx, network, s.address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return nil, err
	}
	wire := &dns.Conn{Conn: conn, UDPSize: udpBytes}
	if err := wire.WriteMsg(message); err != nil {
		return nil, err
	}
	for range maxStray {
		reply, err := wire.ReadMsg()
		var netErr net.Error
		if errors.As(err, &netErr) {
			return nil, err
		}
		if err == nil && answers(reply, message) {
			return reply, nil
		}
		if network == "tcp" {
			break // TCP has no stray replies to skip
		}
	}
	return nil, errMalformed
}

// answers reports whether reply matches the ID and question of message. A forged reply may not (RFC
// 5452 section 9.1).
func answers(reply, message *dns.Msg) bool {
	if !reply.Response || reply.Id != message.Id || reply.Opcode != dns.OpcodeQuery || len(reply.Question) != 1 {
		return false
	}
	asked, echoed := message.Question[0], reply.Question[0]
	return echoed.Qtype == asked.Qtype && echoed.Qclass == asked.Qclass && strings.EqualFold(echoed.Name, asked.Name)
}

// Down returns the addresses of the servers if all of them are down, and otherwise nil. It sends no query.
func (r *Resolver) Down() []string {
	if slices.ContainsFunc(r.servers, (*server).up) {
		return nil
	}
	return r.cfg.Servers
}

func (s *server) up() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.probes == 0
}
