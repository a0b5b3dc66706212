package memory

import (
	"bytes"
	"context"
	"io"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// size gives each account a share of 80, and calls 10 little.
const size = 320

// client is a request whose steps run in the background.
type client struct {
	ctx     context.Context
	done    func()
	results chan error
}

func admit(t *testing.T, b *Budget, account, n int64) *client {
	c := &client{results: make(chan error, 1)}
	go func() {
		var err error
		c.ctx, c.done, err = b.Admit(t.Context(), account, n)
		c.results <- err
	}()
	synctest.Wait()
	return c
}

func (c *client) reserve(n int64) *client {
	go func() { c.results <- Reserve(c.ctx, n) }()
	synctest.Wait()
	return c
}

func (c *client) runs(t *testing.T) *client {
	t.Helper()
	synctest.Wait()
	if len(c.results) == 0 || <-c.results != nil {
		t.Fatal("the request has not got its memory")
	}
	return c
}

func (c *client) waits(t *testing.T) *client {
	t.Helper()
	synctest.Wait()
	if len(c.results) > 0 {
		t.Fatalf("the request does not wait: %v", <-c.results)
	}
	return c
}

func TestAccountsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		first := admit(t, b, 1, 80).runs(t)
		second := admit(t, b, 1, 80).waits(t)
		third := admit(t, b, 1, 80).waits(t)
		admit(t, b, 2, 80).runs(t)
		admit(t, b, 3, 80).runs(t)
		late := admit(t, b, 4, 80).waits(t)
		admit(t, b, 5, 10).runs(t).done() // from the last quarter
		first.done()
		second.runs(t).done()
		late.runs(t)
		third.waits(t)
	})
}

func TestLargeDemandIsNotStarved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		admit(t, b, 1, 80).runs(t)
		admit(t, b, 2, 80).runs(t)
		running := admit(t, b, 3, 20).runs(t)
		large := admit(t, b, 4, 80).waits(t)
		admit(t, b, 3, 20).waits(t)
		running.done()
		large.runs(t)
	})
}

func TestOneRequestOverdraws(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		first := admit(t, b, 1, 1).runs(t)
		free := Scope(first.ctx)
		first.reserve(1000).runs(t).reserve(1000).runs(t)
		second := admit(t, b, 2, 1).runs(t).reserve(1000).waits(t)
		admit(t, b, 3, 80).runs(t)
		free()
		second.runs(t)
		first.reserve(1000).waits(t)
	})
}

// TestTurnsToOverdraw checks that an account does not overdraw twice while others wait, and keeps its
// turn when its small requests are served.
func TestTurnsToOverdraw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		oversized := func(account int64) *client { return admit(t, b, account, 1).runs(t).reserve(1000) }
		first := oversized(1)
		last := oversized(1)
		second := oversized(2)
		third := oversized(3)
		admit(t, b, 2, 1).runs(t).done()
		for _, c := range []*client{first, second, third, last} {
			c.runs(t)
			time.Sleep(20 * time.Second)
			c.done()
		}
	})
}

func TestWaitingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		admit(t, b, 1, 80).runs(t)
		var last *client
		for range maxWaiting {
			last = admit(t, b, 1, 1).waits(t)
		}
		if c := admit(t, b, 1, 1); len(c.results) == 0 || <-c.results != ErrBusy {
			t.Error("a request beyond the queue is not refused at once")
		}
		if err := <-last.results; err != ErrBusy {
			t.Errorf("after waiting: %v", err)
		}
	})
}

// TestGrowingRequests checks that requests which hold memory and need more all finish, within the bound.
func TestGrowingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const steps, largestStep = 4, 40
		b := New(size)
		var inUse atomic.Int64
		var all sync.WaitGroup
		for i := range int64(300) {
			all.Go(func() {
				step := 1 + i*17%largestStep
				ctx, done, err := b.Admit(t.Context(), i%7, step)
				for n := 1; err == nil; n++ {
					if now := inUse.Add(step); now > size+steps*largestStep {
						t.Errorf("%d bytes are in use", now)
					}
					time.Sleep(time.Millisecond)
					if n == steps {
						inUse.Add(-steps * step)
						done()
						return
					}
					err = Reserve(ctx, step)
				}
				t.Error(err)
			})
		}
		all.Wait()
		if b.used != 0 || b.overdrawn || len(b.accounts)+len(b.turns) > 0 {
			t.Errorf("after all requests: %+v", b)
		}
	})
}

func TestBodySize(t *testing.T) {
	for length, want := range map[int]int64{0: 0, 100: 100, shortBody + 1: 1 << 20} {
		r := httptest.NewRequest("POST", "/", iotest.HalfReader(bytes.NewReader(make([]byte, length))))
		got := BodySize(r, 1<<20)
		if body, err := io.ReadAll(r.Body); got != want || len(body) != length || err != nil {
			t.Errorf("%d bytes: measured %d, then read %d: %v", length, got, len(body), err)
		}
	}
}
