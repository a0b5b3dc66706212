package mail

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// queueRounds is how often the tests of the queue kill a node, and queueSize how
// many recipients they queue: more by `make queue`.
func queueRounds() int { return harness.Size(4, 50) }
func queueSize() int   { return harness.Size(5000, 100_000) }

// TestKilledInTheMiddleOfData kills the node that holds a lease while it sends a
// message, again and again. Nothing is lost; what came twice had been accepted before,
// and is listed.
func TestKilledInTheMiddleOfData(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	var n atomic.Pointer[harness.Node]
	var armed atomic.Int32
	// The sink kills at one of three moments: when the message begins, when it
	// has come whole and is not answered, and when the answer is on its way.
	strike := func(moment int32) bool {
		if !armed.CompareAndSwap(moment, 0) {
			return false
		}
		n.Load().Kill()
		return true
	}
	s := w.Sink("sink.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if line == "DATA" {
				strike(1)
			}
			return ""
		}
		s.Took = func(harness.SinkMessage) {
			if !strike(2) && armed.CompareAndSwap(3, 0) {
				go n.Load().Kill()
			}
		}
	})
	one := w.Appliance("one.example", "ann")
	n.Store(one)
	sent := map[string]bool{}
	for round := range queueRounds() {
		armed.Store(int32(round%3) + 1)
		for i := range 5 {
			token := fmt.Sprintf("round-%d-%d", round, i)
			sent["u"+token+"@sink.example"] = true
			_, err := one.Submit("ann@one.example", harness.PlainMessage("ann@one.example", "u@sink.example", token), [2]string{}, "u"+token+"@sink.example")
			if err != nil { // it was killed: whether it was taken is not known
				delete(sent, "u"+token+"@sink.example")
			}
		}
		one.Mu.Lock()
		exited := one.Exited
		one.Mu.Unlock()
		select {
		case <-exited:
		case <-time.After(patience):
			t.Fatalf("round %d: the node was not killed\n%s", round, one.Tail())
		}
		armed.Store(0)
		one.Start()
		one.Drained()
	}
	times := map[string]int{}
	for _, m := range s.Got() {
		for _, to := range m.To {
			times[to]++
		}
	}
	for to := range sent {
		if times[to] == 0 {
			t.Errorf("%s was lost", to)
		}
	}
	listed := map[string]bool{}
	for _, r := range one.Queue("--maybe-duplicate", "--limit", "1000").Recipients {
		listed[r.Address] = true
	}
	duplicates := 0
	for to, n := range times {
		if n > 1 {
			duplicates++
			if !listed[to] {
				t.Errorf("%s came %d times and is not listed", to, n)
			}
		}
	}
	t.Logf("%d kills: %d recipients, %d came twice, %d are listed as perhaps duplicates", queueRounds(), len(times), duplicates, len(listed))
	one.Verify()
}

// TestAnotherNodeTakesOver: of three nodes the one that is sending dies; the others
// send what it had taken, and list it.
func TestAnotherNodeTakesOver(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	goOn := make(chan struct{})
	s := w.Sink("sink.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if line == "DATA" {
				select {
				case <-goOn:
				case <-time.After(patience):
				}
			}
			return ""
		}
	})
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: append(w.Flags("one.example"), "--queue-lease", "10s")}, "ann")
	first := c.Nodes[0]
	first.Stop()
	first.Listen["submission"] = freeport.Addr(t)
	first.Flags = append(slices.Clone(first.Flags), "--listen", first.ListenFlag())
	first.Start()
	c.Settle()
	var to []string
	for i := range 20 {
		to = append(to, fmt.Sprintf("u%d@sink.example", i))
	}
	if _, err := first.Submit("ann@"+domain, harness.PlainMessage("ann@"+domain, "u@sink.example", "taken-over"), [2]string{}, to...); err != nil {
		t.Fatal(err)
	}
	holder := ""
	first.Wait("sending, or another node", func() bool {
		for _, r := range first.Queue().Recipients {
			if r.State == "leased" {
				holder = r.Node
			}
		}
		return holder != ""
	})
	victim := slices.IndexFunc(c.Nodes, func(n *harness.Node) bool { s, err := n.Status(); return err == nil && s.Node == holder })
	if victim < 0 {
		t.Fatalf("no node is %q", holder)
	}
	c.Nodes[victim].Kill()
	close(goOn)
	other := c.Nodes[(victim+1)%3]
	other.Drained()
	times := map[string]int{}
	for _, m := range s.Got() {
		for _, r := range m.To {
			times[r]++
		}
	}
	for _, r := range to {
		if times[r] == 0 {
			t.Errorf("%s was lost", r)
		}
	}
	if l := other.Queue("--maybe-duplicate").Totals.MaybeDuplicate; l < len(to) {
		t.Errorf("%d are listed as perhaps duplicates", l)
	}
	c.Nodes[victim].Start()
	c.Settle()
	c.Agree()
}

// TestMisbehavingRemotes: servers that are slow, drop connections, lie, or have
// very many recipients behind one host do not hold up the others.
func TestMisbehavingRemotes(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	at := func(verb, reply string) func(*harness.Sink) {
		return func(s *harness.Sink) {
			s.Behave = func(line string) string {
				if strings.HasPrefix(line, verb) {
					return reply
				}
				return ""
			}
		}
	}
	bad := map[string]*harness.Sink{
		"slow.example":  w.Sink("slow.example", at("CONNECT", "slow:220-a very long greeting that goes on and on and on and on and on and on and on and on")),
		"lies.example":  w.Sink("lies.example", at("EHLO", "250-lies\r\n250-PIPELINING\r\n250-CHUNKING\r\n250-STARTTLS\r\n250 SIZE 99999999")),
		"hang.example":  w.Sink("hang.example", at("DATA", "hang")),
		"crowd.example": w.Sink("crowd.example", at("MAIL", "hang")),
	}
	drops := []string{"CONNECT", "EHLO", "MAIL", "RCPT", "DATA", "."}
	for i, verb := range drops {
		name := fmt.Sprintf("drop%d.example", i)
		bad[name] = w.Sink(name, at(verb, "drop"))
	}
	// One that takes an octet a second of what it is told, and one that says the reply that decides so.
	bad["sips.example"] = w.Sink("sips.example", func(s *harness.Sink) { s.Sips = true })
	bad["drawls.example"] = w.Sink("drawls.example", at(".", "slow:250 2.0.0 I have taken the message and will think about it for a while"))
	good := w.Sink("good.example")
	one := w.Appliance("one.example", "ann")
	one.Stop()
	one.Flags = append(one.Flags, "--submission-messages", "0", "--submission-recipients", "0")
	one.Start()
	post := func(token string, to ...string) {
		t.Helper()
		if _, err := one.Submit("ann@one.example", harness.PlainMessage("ann@one.example", to[0], token), [2]string{}, to...); err != nil {
			t.Fatal(err)
		}
	}
	for domain := range bad {
		post("bad", "x@"+domain)
	}
	var crowd []string
	for i := range 5000 {
		crowd = append(crowd, fmt.Sprintf("u%d@crowd.example", i))
	}
	for some := range slices.Chunk(crowd, 500) {
		post("crowd", some...)
	}
	for i := range 20 {
		post(fmt.Sprint("good-", i), fmt.Sprintf("g%d@good.example", i))
	}
	one.Wait("sending what can be sent", func() bool { return len(good.Got()) == 20 })
	one.Wait("sending to one that lies", func() bool { return len(bad["lies.example"].Got()) == 1 || tried(one, "lies.example") })
	for i := range drops {
		domain := fmt.Sprintf("drop%d.example", i)
		one.Wait("trying "+domain, func() bool { return tried(one, domain) })
	}
	bad["crowd.example"].Mu.Lock()
	if most := bad["crowd.example"].Most; most > 10 {
		t.Errorf("%d connections to one host, the limit is 10", most)
	}
	bad["crowd.example"].Mu.Unlock()
}

// tried reports whether what is queued for a domain has been tried and waits for another time.
func tried(n *harness.Node, domain string) bool {
	var l struct {
		Recipients []struct {
			State    string `json:"state"`
			Attempts int    `json:"attempts"`
			Reply    string `json:"reply"`
		} `json:"recipients"`
	}
	if err := json.Unmarshal(n.Command("", "queue", "list", "--domain", domain), &l); err != nil {
		n.T.Fatal(err)
	}
	return len(l.Recipients) == 1 && l.Recipients[0].Attempts > 0 && l.Recipients[0].Reply != ""
}

// TestLargeQueue: very many recipients are listed page by page and worked
// through, and the process stays small.
func TestLargeQueue(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	var closed atomic.Bool
	closed.Store(true)
	var sinks []*harness.Sink
	for i := range 5 {
		sinks = append(sinks, w.Sink(fmt.Sprintf("big%d.example", i), func(s *harness.Sink) {
			s.Behave = func(line string) string {
				if line == "CONNECT" && closed.Load() {
					return "421 4.3.2 not now"
				}
				return ""
			}
		}))
	}
	one := w.Appliance("one.example", "ann")
	one.Stop()
	one.Flags = append(one.Flags, "--submission-messages", "0", "--submission-recipients", "0")
	one.Start()
	size, per := queueSize(), 500
	var wg sync.WaitGroup
	jobs := make(chan int)
	for range 4 {
		wg.Go(func() {
			for first := range jobs {
				var to []string
				for i := first; i < min(first+per, size); i++ {
					to = append(to, fmt.Sprintf("u%d@big%d.example", i, i%5))
				}
				if _, err := one.Submit("ann@one.example", harness.PlainMessage("ann@one.example", to[0], fmt.Sprint("batch-", first)), [2]string{}, to...); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for first := 0; first < size; first += per {
		jobs <- first
	}
	close(jobs)
	wg.Wait()
	one.Long("queue", "hold", "--all")
	seen := map[int64]bool{}
	began := time.Now()
	for after := int64(0); ; {
		page := one.Queue("--limit", "1000", "--after", fmt.Sprint(after))
		for _, r := range page.Recipients {
			seen[r.ID] = true
		}
		if after = page.Next; after == 0 {
			break
		}
	}
	t.Logf("%d recipients listed in %v", len(seen), time.Since(began).Round(time.Millisecond))
	if len(seen) != size {
		t.Errorf("%d recipients are listed of %d", len(seen), size)
	}
	closed.Store(false)
	began = time.Now()
	cpu := one.CPU()
	one.Long("queue", "retry", "--all")
	deadline := time.Now().Add(time.Duration(size)*20*time.Millisecond + patience)
	for one.Queue("--limit", "1").Totals.Due+one.Queue("--limit", "1").Totals.Leased > 0 {
		if time.Now().After(deadline) {
			t.Fatalf("the queue is not worked through: %+v\n%s", one.Queue("--limit", "5"), one.Tail())
		}
		time.Sleep(100 * time.Millisecond)
	}
	took := time.Since(began)
	cpu = one.CPU() - cpu
	got := map[string]int{}
	for _, s := range sinks {
		for _, m := range s.Got() {
			for _, to := range m.To {
				got[to]++
			}
		}
	}
	if len(got) != size {
		t.Errorf("%d recipients got it, of %d", len(got), size)
	}
	peak := one.PeakMemory()
	t.Logf("%d recipients sent in %v (%.0f a second), %v of CPU time for each, the process had %d MiB at the most",
		size, took.Round(time.Millisecond), float64(size)/took.Seconds(), (cpu / time.Duration(size)).Round(time.Microsecond), peak>>20)
	if most := int64(300 << 20); peak > most {
		t.Errorf("the process had %d MiB", peak>>20)
	}
}

// TestPostfix relays to us and takes from us, reports included.
func TestPostfix(t *testing.T) {
	t.Parallel()
	need.Root(t)
	need.Program(t, "postfix")
	w := harness.NewWorld(t)
	one := w.Appliance("one.example", "ann")
	p := newPostfix(w, "post.example")

	// From us to Postfix, with a report of success, which Postfix sends.
	if _, err := one.Submit("ann@one.example", harness.PlainMessage("ann@one.example", "root@post.example", "to-postfix"), [2]string{" RET=HDRS ENVID=ours-1", " NOTIFY=SUCCESS,FAILURE"}, "root@post.example", "nobody-here@post.example"); err != nil {
		t.Fatal(err)
	}
	one.Wait("sending to Postfix", func() bool { return strings.Contains(p.Mailbox(), "to-postfix") })
	one.Arrives("ann@one.example", "Final-Recipient: rfc822; root@post.example", "Action: delivered", "Original-Envelope-Id: ours-1")
	one.Arrives("ann@one.example", "nobody-here@post.example", "Action: failed")

	// From Postfix to us, with a report of success, which we send, and one of failure.
	p.Sendmail("success,failure", harness.PlainMessage("root@post.example", "ann@one.example", "from-postfix"), "ann@one.example", "nobody@one.example")
	one.Arrives("ann@one.example", "from-postfix")
	one.Wait("reported on by Postfix", func() bool { return strings.Contains(p.Mailbox(), "nobody@one.example") })
	success := regexp.MustCompile(`Final-Recipient: rfc822; ?ann@one.example\r?\n(.+\n)*Action: (delivered|relayed)`)
	one.Wait("reporting its success", func() bool { return success.MatchString(p.Mailbox()) })
	one.Verify()
}

func newPostfix(w *harness.World, domain string) *harness.Postfix {
	w.T.Helper()
	route := fmt.Sprintf("transport_maps = inline:{one.example=smtp:[%s]:%s}\n",
		ipOf(w, "mx.one.example."), w.Port)
	return harness.RunPostfix(w.T, w.At(domain, 1), domain, route, "")
}

// ipOf is the address of a name in this world.
func ipOf(w *harness.World, name string) string {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	i := slices.IndexFunc(w.Records[name], func(r dns.RR) bool { return r.Header().Name == name })
	return strings.Fields(w.Records[name][i].String())[4]
}
