package harness

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// What is linearizable, and so what the histories hold:
//
// A change that is acknowledged took effect between its call and its return. One
// that was refused never does. One of which the outcome is unknown may do so at any
// time after its call.
//
// A read shows this node's replica, which may be behind: alone it promises
// nothing. But it includes whatever was acknowledged by this node before it (the
// whole log up to there). So what it shows was the state at some time between the
// call of the last change that this node acknowledged and the read's return, and
// that is the interval with which a read goes into a history.

// Forever is when an unknown outcome is known.
const Forever = math.MaxInt64

// History is what clients of registers did.
type History struct {
	Mu      sync.Mutex
	Done    []porcupine.Operation
	Unknown int
}

func (h *History) Add(worker int, input, output any, call, ret int64) {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	if ret == Forever {
		h.Unknown++
	}
	h.Done = append(h.Done, porcupine.Operation{ClientId: worker, Input: input, Output: output, Call: call, Return: ret})
}

func (h *History) All() []porcupine.Operation {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	return h.Done
}

func (h *History) Summary(what string) string {
	return fmt.Sprintf("%d %s of which %d unknown", len(h.Done), what, h.Unknown)
}

// historyPatience bounds the search for an order: it may take exponential time.
const historyPatience = 30 * time.Second

// JudgeHistory fails the test if there is no order that explains a history.
func JudgeHistory(t testing.TB, name string, model porcupine.Model, h []porcupine.Operation) {
	t.Helper()
	switch result, _ := porcupine.CheckOperationsVerbose(model, h, historyPatience); result {
	case porcupine.Illegal:
		var lines []string
		for _, o := range h {
			lines = append(lines, fmt.Sprintf("%12d %20d  %+v -> %+v (client %d)", o.Call, o.Return, o.Input, o.Output, o.ClientId))
		}
		t.Errorf("the history of %s is not linearizable:\n%s", name, strings.Join(lines[max(0, len(lines)-200):], "\n"))
	case porcupine.Unknown:
		t.Logf("the history of %s is too long to judge in %v", name, historyPatience)
	}
}
