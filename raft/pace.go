package raft

import (
	"net"
	"os"
	"sync/atomic"
	"time"
)

// A slow link is filled by whatever is sent over it, and what comes behind waits in the queues on its way: heartbeats too, which
// are then too late to keep the leader. So everything else is written in small pieces, each when those before have nearly arrived.
const (
	// leastPackets may always be on their way: a single one is acknowledged only after a pause.
	leastPackets = 2
	// unprovenRate, in bytes a second, is what a link is taken to carry that has not been kept busy for provenFor. A quicker one
	// doubles that with each look.
	unprovenRate = 64 << 10
	provenFor    = time.Second
	// lookAgain is how long what a look at the link has allowed holds good.
	lookAgain = 5 * time.Millisecond
	// pauseLeast is the time to the second look while there is no room; it doubles up to pauseMost.
	pauseLeast, pauseMost = 100 * time.Microsecond, 5 * time.Millisecond
)

// link is what the system knows of a connection's way.
type link struct {
	underWay  int64         // bytes that the other end has not acknowledged
	packet    int64         // bytes of a full one
	roundTrip time.Duration // the shortest one lately
}

// pace writes to a connection no faster than its link carries. It serves one Write at a time.
type pace struct {
	conn  net.Conn
	ahead time.Duration // how long what is written may keep a heartbeat waiting

	written int64
	granted int64 // bytes that may be written without another look
	looked  time.Time

	rate   float64   // bytes a second that arrived while more waited to be written
	proven time.Time // when that was measured
	from   int64     // what had arrived at since
	since  time.Time

	// patience is what the last deadline left; it begins anew with each byte that arrives: slow is not dead.
	patience atomic.Int64
}

func (p *pace) write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var room int64
		if room, err = p.room(int64(len(b) - n)); err == nil {
			var wrote int
			wrote, err = p.conn.Write(b[n : n+int(room)])
			n += wrote
			p.written += int64(wrote)
		}
	}
	return n, err
}

// room waits until some of want bytes may be written, and returns how many.
func (p *pace) room(want int64) (int64, error) {
	now := time.Now()
	if p.granted >= want && now.Sub(p.looked) < lookAgain {
		p.granted -= want
		return want, nil
	}
	moved, last := now, int64(0)
	for pause := pauseLeast; ; pause = min(2*pause, pauseMost) {
		l, known := look(p.conn)
		if !known {
			return want, nil
		}
		now = time.Now()
		arrived := p.written - l.underWay
		p.measure(now, arrived, l, pause > pauseLeast)
		if arrived > last {
			last, moved = arrived, now
			p.extend(now)
		}
		room := p.window(l) - l.underWay
		if room >= min(want, l.packet) {
			given := min(room, want)
			p.granted, p.looked = room-given, now
			return given, nil
		}
		if patience := time.Duration(p.patience.Load()); patience > 0 && now.Sub(moved) > patience {
			return 0, os.ErrDeadlineExceeded
		}
		time.Sleep(pause)
	}
}

// window is how much may be under way: what arrives in a round trip, and a little more, which shows whether the link carries it.
func (p *pace) window(l link) int64 {
	return max(leastPackets*l.packet, int64(p.rate*(min(l.roundTrip, 4*p.ahead)+p.ahead).Seconds()))
}

// measure learns the rate of the link from what has arrived. The bytes of a sample count as if they had
// taken all of its time: a traffic shaper lets a burst pass at once, which says nothing about what it does with the rest.
func (p *pace) measure(now time.Time, arrived int64, l link, waited bool) {
	if now.Sub(p.proven) > provenFor && (p.rate == 0 || p.rate > unprovenRate) {
		p.rate = unprovenRate
	}
	took, sample := now.Sub(p.since), max(p.ahead, l.roundTrip)
	rate := float64(arrived-p.from) / max(took, sample).Seconds()
	switch {
	case !waited && now.Sub(p.looked) > lookAgain:
		p.from, p.since = arrived, now
	case waited && arrived > p.from && took >= sample:
		p.rate, p.proven = rate, now
		p.from, p.since = arrived, now
	case rate > p.rate:
		p.rate, p.proven = rate, now
	}
}

// extend begins the time anew that the last deadline left.
func (p *pace) extend(now time.Time) {
	if patience := time.Duration(p.patience.Load()); patience > 0 {
		_ = p.conn.SetDeadline(now.Add(patience)) // Write says if it is closed
	}
}

func (p *pace) setPatience(t time.Time) {
	left := time.Duration(0)
	if !t.IsZero() {
		left = time.Until(t)
	}
	p.patience.Store(int64(left))
}
