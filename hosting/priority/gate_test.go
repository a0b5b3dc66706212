package priority

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// waited takes some turns, and returns how long they were held back.
func waited(g *Gate, turns int) time.Duration {
	begun := time.Now()
	for range turns {
		g.Yield()
	}
	return time.Since(begun)
}

// command returns a connection on which a command has just been read.
func command(g *Gate) net.Conn {
	client, server := net.Pipe()
	go client.Write([]byte{0})
	c := &conn{Conn: server, gate: g}
	c.Read(make([]byte, 1))
	return c
}

func TestBusySitesWaitForACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work = 5 * time.Millisecond
		g := &Gate{turn: turnTime}
		c := command(g)
		defer c.Close()
		time.AfterFunc(work, func() { c.Read(make([]byte, 1)) })
		if d := waited(g, 10); d != 0 {
			t.Errorf("a quiet site waited %v", d)
		}
		if d := waited(g, 100); d != work+linger {
			t.Errorf("a busy site waited %v", d)
		}
		time.Sleep(2 * work)
		if d := waited(g, 100); d != 0 {
			t.Errorf("an idle connection cost %v", d)
		}
	})
}

func TestMailCannotStarveSites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, begun := &Gate{turn: turnTime}, time.Now()
		var total, longest time.Duration
		for range 200 {
			command(g) // which never ends
			d := waited(g, 100)
			total, longest = total+d, max(longest, d)
			time.Sleep(time.Millisecond)
		}
		if longest != maxPause || total > time.Since(begun)/2 {
			t.Errorf("sites waited %v of %v, up to %v at once", total, time.Since(begun), longest)
		}
	})
}

func TestComputationsTakeTurnsOnTheirCores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, begun := &Gate{turn: turnTime, cores: make(chan struct{}, 1)}, time.Now()
		time.AfterFunc(time.Minute, g.Compute(t.Context()))
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		g.Compute(impatient)()
		if time.Since(begun) != time.Second {
			t.Errorf("one whose time was up waited %v", time.Since(begun))
		}
		g.Compute(t.Context())()
		if time.Since(begun) != time.Minute {
			t.Errorf("the next had its turn after %v", time.Since(begun))
		}
	})
}
