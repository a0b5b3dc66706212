package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"trivet/test/internal/harness"
)

// A UID that is given out is at least the UIDNEXT of before, and UIDNEXT is then
// above it. UIDs may be left out (RFC 9051 section 2.3.1.1).
type (
	numberInput struct{ read bool }
	numberState = uint32
)

var numbersModel = porcupine.Model{
	Init: func() any { return numberState(1) },
	Step: func(state, input, output any) (bool, any) {
		next, got := state.(numberState), output.(numberState)
		if input.(numberInput).read {
			return got >= next, got
		}
		return got >= next, got + 1
	},
}

// appending adds messages to one mailbox from all nodes, and asks what UID is next.
func (tr *trial) appending(worker int) {
	count := 0
	tr.session(worker, "dee", func(l *link, random *rand.Rand) bool {
		var tokens []string
		for range 1 + random.IntN(2) {
			count++
			tokens = append(tokens, fmt.Sprintf("number-%d-%d", worker, count))
		}
		if !tr.appendNumbers(l, worker, tokens) {
			return false
		}

		reply, _, err := l.do("STATUS %s (UIDVALIDITY UIDNEXT HIGHESTMODSEQ)", harness.NumbersBox)
		if err != nil {
			tr.complain(err)
			return false
		}
		if m := statusLine.FindStringSubmatch(reply[0]); m != nil {
			tr.numbers.Add(worker, numberInput{read: true}, uint32(decimal(m[2])), l.wrote, tr.now())
		}
		return true
	})
}

// appendNumbers appends messages in one pipeline, and reports whether all have succeeded.
func (tr *trial) appendNumbers(l *link, worker int, tokens []string) bool {
	var commands []string
	for _, token := range tokens {
		commands = append(commands, appendCommand(harness.NumbersBox, token))
	}
	call := tr.now()
	l.send(commands...)

	succeeded := 0
	for _, token := range tokens {
		uid, validity, out := tr.receiveAppended(l, call)
		tr.parcels.appended(harness.NumbersBox, token, out)
		if out == done {
			succeeded++
			tr.numbers.Add(worker, numberInput{}, uid, call, tr.now())
			tr.uids.note("dee", harness.NumbersBox, validity, seenMessage{uid: uid, token: token})
		}
	}
	return succeeded == len(tokens)
}

// flagNames are the bits of a message's flags.
var flagNames = []string{`\Answered`, `\Flagged`, `\Deleted`, `\Seen`, `\Draft`, "$one", "$two", "$three"}

func flagsOf(mask uint) string {
	var names []string
	for i, name := range flagNames {
		if mask&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

func maskOf(flags string) (mask uint) {
	for name := range strings.FieldsSeq(flags) {
		for i, known := range flagNames {
			if strings.EqualFold(name, known) {
				mask |= 1 << i
			}
		}
	}
	return mask
}

// flagInput changes the flags by an item of STORE, or reads them for no item.
type flagInput struct {
	item string
	mask uint
}

var flagsModel = porcupine.Model{
	Init: func() any { return uint(0) },
	Step: func(state, input, output any) (bool, any) {
		in := input.(flagInput)
		switch in.item {
		case "FLAGS":
			return true, in.mask
		case "+FLAGS":
			return true, state.(uint) | in.mask
		case "-FLAGS":
			return true, state.(uint) &^ in.mask
		}
		return output.(uint) == state.(uint), state
	},
	DescribeState: func(state any) string { return flagsOf(state.(uint)) },
}

// rounds are histories of one register after another: when one is long, or has
// so many unknown outcomes that no order of it would be found in time, the
// clients go on with another.
type rounds[Register comparable] struct {
	mu        sync.Mutex
	histories []*harness.History
	register  Register // of the last
}

const (
	longHistory  = 80
	vagueHistory = 5
)

// current returns the register to change and its history; nil: a new one is wanted.
func (r *rounds[Register]) current() (register Register, h *harness.History) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.histories) == 0 {
		return register, nil
	}
	h = r.histories[len(r.histories)-1]
	h.Mu.Lock()
	defer h.Mu.Unlock()
	if len(h.Done) >= longHistory || h.Unknown >= vagueHistory {
		return register, nil
	}
	return r.register, h
}

func (r *rounds[Register]) begin(register Register) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.register, r.histories = register, append(r.histories, &harness.History{})
}

func (r *rounds[Register]) judge(t testing.TB, name string, model porcupine.Model) {
	t.Helper()
	for i, h := range r.histories {
		harness.JudgeHistory(t, fmt.Sprintf("%s %d", name, i), model, h.All())
	}
	if len(r.histories) == 0 {
		t.Errorf("no %s was changed", name)
	}
}

func (r *rounds[Register]) summary(name string) string {
	ops, vague := 0, 0
	for _, h := range r.histories {
		ops, vague = ops+len(h.Done), vague+h.Unknown
	}
	return fmt.Sprintf("%d changes and reads of %d %s of which %d unknown", ops, len(r.histories), name, vague)
}

var flagsLine = regexp.MustCompile(`^\* \d+ FETCH \(UID (\d+) FLAGS \(([^)]*)\)\)`)

// shown finds the flags of a message in a reply.
func shown(reply []string, uid uint32) (mask uint, found bool) {
	for _, line := range reply {
		if m := flagsLine.FindStringSubmatch(line); m != nil && uint32(decimal(m[1])) == uid {
			mask, found = maskOf(m[2]), true
		}
	}
	return mask, found
}

// changingFlags changes and reads the flags of one message at a time, from all nodes.
func (tr *trial) changingFlags(worker int) {
	count := 0
	tr.session(worker, "dee", func(l *link, random *rand.Rand) bool {
		if err := l.Open(harness.FlagsBox); err != nil {
			tr.complain(err)
			return false
		}
		uid, h := tr.flags.current()
		if h == nil {
			count++
			uid, _, out := tr.appended(l, harness.FlagsBox, fmt.Sprintf("flags-%d-%d", worker, count))
			if out == done {
				tr.flags.begin(uid)
			}
			return out == done
		}
		in := flagInput{[]string{"FLAGS", "+FLAGS", "-FLAGS", ""}[random.IntN(4)], random.UintN(1 << len(flagNames))}
		if !tr.changeFlags(l, h, worker, uid, in) {
			return false
		}
		return random.IntN(4) > 0 || tr.storeInPipeline(l, h, worker, uid, random)
	})
}

// storeInPipeline adds a flag and removes one, as mbsync does.
func (tr *trial) storeInPipeline(l *link, h *harness.History, worker int, uid uint32, random *rand.Rand) bool {
	reply, out, _ := l.do("UID FETCH %d (FLAGS)", uid)
	if _, there := shown(reply, uid); out != done || !there {
		return out == done
	}

	inputs := []flagInput{{"+FLAGS", 1 << random.IntN(len(flagNames))}, {"-FLAGS", 1 << random.IntN(len(flagNames))}}
	var commands []string
	for _, in := range inputs {
		commands = append(commands, fmt.Sprintf("UID STORE %d %s.SILENT (%s)", uid, in.item, flagsOf(in.mask)))
	}
	call := tr.now()
	l.send(commands...)

	for _, in := range inputs {
		var err error
		_, out, err = l.receive()
		tr.complain(err)

		switch out {
		case done:
			h.Add(worker, in, nil, call, tr.now())
		case unknown:
			h.Add(worker, in, nil, call, harness.Forever)
		}
	}
	return out == done
}

func (tr *trial) changeFlags(l *link, h *harness.History, worker int, uid uint32, in flagInput) bool {
	command := fmt.Sprintf("UID FETCH %d (FLAGS)", uid)
	if in.item != "" {
		command = fmt.Sprintf("UID STORE %d %s (%s)", uid, in.item, flagsOf(in.mask))
	}
	call := tr.now()
	reply, out, err := l.do("%s", command)
	ret := tr.now()
	tr.complain(err)
	got, there := shown(reply, uid)
	switch {
	case in.item != "" && out == unknown:
		h.Add(worker, in, nil, call, harness.Forever)
	case out == done && there: // else the message has not come to this node yet
		if in.item != "" {
			h.Add(worker, in, nil, call, ret)
			l.wrote = max(l.wrote, call)
		}
		if l.wrote >= 0 {
			h.Add(worker, flagInput{}, got, l.wrote, ret)
		}
	}
	return out == done
}

// A quota is two numbers, each of which is changed without the other.
type quota struct {
	Octets   int64 `json:"quota_bytes"`
	Messages int64 `json:"quota_messages"`
}

// quotaInput changes what is not negative; nothing: it reads.
type quotaInput quota

func (in quotaInput) changes() bool { return in.Octets >= 0 || in.Messages >= 0 }

var (
	readQuota  = quotaInput{-1, -1}
	quotaModel = porcupine.Model{
		Init: func() any { return quota{} },
		Step: func(state, input, output any) (bool, any) {
			now, in := state.(quota), input.(quotaInput)
			if in.Octets >= 0 {
				now.Octets = in.Octets
			}
			if in.Messages >= 0 {
				now.Messages = in.Messages
			}
			return in.changes() || output.(quota) == now, now
		},
	}
)

// quotaBook knows for each node when the last change was asked for that the node acknowledged.
type quotaBook struct {
	rounds[string]
	wrote map[int]int64
}

func (q *quotaBook) lastWrite(node int) (int64, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	call, any := q.wrote[node]
	return call, any
}

func (q *quotaBook) acknowledged(node int, call int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.wrote == nil {
		q.wrote = map[int]int64{}
	}
	q.wrote[node] = max(q.wrote[node], call)
}

// settingQuotas changes and reads the quota of an account by the command line on all nodes.
func (tr *trial) settingQuotas(worker int) {
	random := harness.WorkerRandom(worker)
	value := int64(worker) << 40
	for count := 0; !tr.over(random); {
		select {
		case <-tr.ended:
			return
		case <-time.After(50 * time.Millisecond): // commands cost more than the rest
		}
		node := random.IntN(len(tr.c.Nodes))
		account, h := tr.quotas.current()
		if h == nil {
			count++
			name := fmt.Sprintf("limited-%d-%d@%s", worker, count, domain)
			call := tr.now()
			if _, err := tr.c.Nodes[node].Try(password, "account", "add", name, "--password-stdin"); err == nil {
				tr.quotas.acknowledged(node, call)
				tr.quotas.begin(name)
			}
			continue
		}
		in := readQuota
		value++
		switch random.IntN(4) {
		case 0:
			in.Octets = value
		case 1:
			in.Messages = value
		}
		tr.setQuota(worker, node, account, h, in)
	}
}

func (tr *trial) setQuota(worker, node int, address string, h *harness.History, in quotaInput) {
	args := []string{"account", "quota", address}
	if in.Octets >= 0 {
		args = append(args, "--size", fmt.Sprint(in.Octets))
	}
	if in.Messages >= 0 {
		args = append(args, "--messages", fmt.Sprint(in.Messages))
	}
	call := tr.now()
	after, wrote := tr.quotas.lastWrite(node)
	var now quota
	text, err := tr.c.Nodes[node].Try("", args...)
	ret := tr.now()
	if err == nil {
		err = json.Unmarshal(text, &now)
	}
	switch {
	case err != nil && in.changes() && !strings.Contains(err.Error(), "no node runs"):
		h.Add(worker, in, nil, call, harness.Forever)
	case err == nil && in.changes():
		h.Add(worker, in, nil, call, ret)
		tr.quotas.acknowledged(node, call)
		h.Add(worker, readQuota, now, call, ret) // a command that changes reads as well
	case err == nil && wrote:
		h.Add(worker, readQuota, now, after, ret)
	}
}

// lostPower is for a node whose power was cut: until it has replayed its log it shows an older state than it has acknowledged.
// Its reads count again when it has acknowledged something new.
func (q *quotaBook) lostPower(node int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.wrote, node)
}

// TestHistories holds the models themselves to what they must refuse.
func TestHistories(t *testing.T) {
	t.Parallel()
	set := func(v int64, call, ret int64) porcupine.Operation {
		return porcupine.Operation{Input: quotaInput{v, -1}, Call: call, Return: ret}
	}
	get := func(v int64, call, ret int64) porcupine.Operation {
		return porcupine.Operation{Input: readQuota, Output: quota{Octets: v}, Call: call, Return: ret}
	}
	uid := func(v uint32, call, ret int64) porcupine.Operation {
		return porcupine.Operation{Input: numberInput{}, Output: v, Call: call, Return: ret}
	}
	flag := func(item string, mask uint, call, ret int64) porcupine.Operation {
		return porcupine.Operation{Input: flagInput{item, mask}, Output: mask, Call: call, Return: ret}
	}
	for _, c := range []struct {
		name  string
		model porcupine.Model
		ops   []porcupine.Operation
		want  bool
	}{
		{"an unknown change is seen late", quotaModel, []porcupine.Operation{set(1, 0, harness.Forever), set(2, 10, 20), get(2, 30, 40), get(1, 50, 60)}, true},
		{"an acknowledged change is lost", quotaModel, []porcupine.Operation{set(1, 0, 5), set(2, 10, 20), get(1, 30, 40)}, false},
		{"a read goes back", quotaModel, []porcupine.Operation{set(1, 0, 5), set(2, 10, 100), get(2, 20, 30), get(1, 40, 50)}, false},
		{"a change of one limit takes the other back", quotaModel, []porcupine.Operation{set(1, 0, 5),
			{Input: quotaInput{-1, 7}, Call: 6, Return: 7}, {Input: readQuota, Output: quota{0, 7}, Call: 8, Return: 9}}, false},
		{"a replica behind, as allowed", quotaModel, []porcupine.Operation{set(1, 0, 5), set(2, 10, 20), get(1, 0, 50)}, true},
		{"a UID twice", numbersModel, []porcupine.Operation{uid(1, 0, 10), uid(1, 5, 15)}, false},
		{"a UID too low", numbersModel, []porcupine.Operation{uid(2, 0, 10), uid(1, 11, 15)}, false},
		{"a UID left out", numbersModel, []porcupine.Operation{uid(1, 0, 10), uid(3, 5, 15)}, true},
		{"flags lost", flagsModel, []porcupine.Operation{flag("+FLAGS", 1, 0, 1), flag("+FLAGS", 2, 2, 3), flag("", 2, 4, 5)}, false},
		{"flags kept", flagsModel, []porcupine.Operation{flag("+FLAGS", 1, 0, 1), flag("+FLAGS", 2, 2, 3), flag("-FLAGS", 1, 4, harness.Forever), flag("", 3, 4, 5), flag("", 2, 6, 7)}, true},
	} {
		if got := porcupine.CheckOperations(c.model, c.ops); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
