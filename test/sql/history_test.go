package sql

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"trivet/test/internal/harness"
)

// TestSQLHistory reads and writes registers by SQL on all nodes while a nemesis
// kills, stops, slows and cuts off nodes and sets clocks: with the defaults, the history is
// linearizable in each dialect. `make nemesis` lets it last for ten minutes.
func TestSQLHistory(t *testing.T) {
	t.Parallel()
	long := 12 * time.Second
	if os.Getenv("TRIVET_NEMESIS") != "" {
		long = harness.NemesisTime(t)
	}
	c, clocks := harness.NewTormented(t, long)
	keys := 3 * (2 + int(long/time.Second)/6)
	for _, dialect := range freshDialects {
		createDatabaseIn(c, dialect, dialect)
		c.Nodes[0].Command("", "sql", "-d", dialect, "-c", "CREATE TABLE register (k INTEGER PRIMARY KEY, v INTEGER)")
	}
	for k := range keys {
		c.Nodes[0].Command("", "sql", "-d", registerDatabase(k), "-c", fmt.Sprintf("INSERT INTO register VALUES (%d, 0)", k))
	}
	h := make([]harness.History, keys)
	begin := time.Now()
	var stop atomic.Bool
	var clients sync.WaitGroup
	for client := range 9 {
		clients.Go(func() {
			random := harness.WorkerRandom(client)
			for value := 1; !stop.Load(); value++ {
				// A few registers at a time, so that there are several clients for each.
				k := (int(time.Since(begin)/(2*time.Second))*3 + random.IntN(3)) % keys
				useRegister(c, &h[k], client, k, value*10+client, random, begin)
				time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
			}
		})
	}
	did := c.Torment(long, clocks)
	stop.Store(true)
	clients.Wait()
	c.Heal(clocks)
	operations, unknown := 0, 0
	for k := range h {
		harness.JudgeHistory(t, fmt.Sprintf("register %d", k), registerModel, h[k].All())
		operations += len(h[k].Done)
		unknown += h[k].Unknown
	}
	if operations < 20 {
		t.Errorf("%d operations are no history", operations)
	}
	c.Agree()
	t.Logf("%v; %d operations, %d of them with an outcome that is not known", did, operations, unknown)
}

// registerDatabase returns the database of a register, which is named after its dialect.
func registerDatabase(k int) string { return freshDialects[k%len(freshDialects)] }

type (
	// registerInput is a write, a read, or a write only if the register has a value.
	registerInput struct {
		kind       string
		value, old int
	}
	// registerOutput is what a read found, or whether the register had that value.
	registerOutput struct {
		value int
		had   bool
		known bool
	}
)

var registerModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		in, out, now := input.(registerInput), output.(registerOutput), state.(int)
		switch in.kind {
		case "read":
			return out.value == now, now
		case "write":
			return true, in.value
		}
		if now != in.old {
			return !out.known || !out.had, now
		}
		return !out.known || out.had, in.value
	},
}

// useRegister does one operation by one node, and enters it into the history.
func useRegister(c *harness.Cluster, h *harness.History, client, k, value int, random *rand.Rand, begin time.Time) {
	in := registerInput{kind: []string{"read", "read", "write", "exchange"}[random.IntN(4)], value: value}
	request := harness.SQLRequest{Database: registerDatabase(k)}
	sql := fmt.Sprintf("SELECT v FROM register WHERE k = %d", k)
	switch in.kind {
	case "write":
		sql = fmt.Sprintf("UPDATE register SET v = %d WHERE k = %d", value, k)
	case "exchange":
		in.old = lastWritten(h, random)
		sql = fmt.Sprintf("UPDATE register SET v = %d WHERE k = %d AND v = %d", value, k, in.old)
	}
	request.Statements = []harness.SQLStatement{{SQL: sql}}
	call := time.Since(begin).Nanoseconds()
	answer, err := c.Nodes[random.IntN(len(c.Nodes))].Post(request)
	ret := time.Since(begin).Nanoseconds()
	switch {
	case err == nil && answer.Error == nil && in.kind == "read":
		h.Add(client, in, registerOutput{value: int(answer.Results[0].Rows[0][0].(float64)), known: true}, call, ret)
	case err == nil && answer.Error == nil:
		h.Add(client, in, registerOutput{had: answer.Results[0].RowsAffected == 1, known: true}, call, ret)
	case in.kind == "read", err == nil && answer.Error.State != "40003":
		// It was not done.
	default:
		h.Add(client, in, registerOutput{}, call, harness.Forever)
	}
}

// lastWritten is a value that the register may have.
func lastWritten(h *harness.History, random *rand.Rand) int {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	for i := len(h.Done) - 1; i >= 0 && i >= len(h.Done)-3; i-- {
		in, out := h.Done[i].Input.(registerInput), h.Done[i].Output.(registerOutput)
		switch {
		case in.kind == "read":
			return out.value
		case random.IntN(2) == 0:
			return in.value
		}
	}
	return 0
}
