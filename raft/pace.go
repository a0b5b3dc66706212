package raft

import (
	"net"
	"os"
	"sync/atomic"
	"time"
)

// Bulk data fills the queues of a slow link, and heartbeats behind it arrive too late to keep the
// leader. So bulk data is written in small pieces, each when the previous ones have nearly arrived.
const (
	// minPackets may always be in flight, because TCP delays the acknowledgement of a single one.
	minPackets = 2
	// initialRate, in bytes per second, is assumed for a link that has not been measured for
	// rateLifetime. On a faster link the estimate doubles with each sample.
	initialRate  = 64 << 10
	rateLifetime = time.Second
	// grantLifetime is how long a write allowance stays valid.
	grantLifetime = 5 * time.Millisecond
	// The delay between checks of a full window starts at minPause and doubles up to maxPause.
	minPause, maxPause = 100 * time.Microsecond, 5 * time.Millisecond
)

// link holds the kernel's statistics of a TCP connection.
type link struct {
	inFlight  int64         // bytes not yet acknowledged
	packet    int64         // maximum segment size
	roundTrip time.Duration // the shortest recent round trip
}

// pacer limits writes to the rate of a connection's link. It supports one Write at a time.
type pacer struct {
	conn  net.Conn
	ahead time.Duration // the longest delay that these writes may cause for a heartbeat
	busy  *atomicTime   // is set when the link delivers bytes while a write waits for it

	written int64
	granted int64 // bytes that may be written without checking the link again
	checked time.Time

	rate     float64   // bytes per second, measured while the link was busy
	measured time.Time // when rate was measured
	from     int64     // bytes acknowledged at the time since
	since    time.Time

	// idleTimeout is the duration of the last deadline. It restarts whenever bytes are
	// acknowledged, so that a slow link does not time out.
	idleTimeout atomic.Int64
}

func (p *pacer) write(b []byte) (n int, err error) {
	for n < len(b) {
		allowance, err := p.allowance(int64(len(b) - n))
		if err != nil {
			return n, err
		}

		wrote, err := p.conn.Write(b[n : n+int(allowance)])
		n += wrote
		p.written += int64(wrote)
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// allowance waits until some of want bytes may be written, and returns how many.
func (p *pacer) allowance(want int64) (int64, error) {
	now := time.Now()
	if p.granted >= want && now.Sub(p.checked) < grantLifetime {
		p.granted -= want
		return want, nil
	}

	moved := now
	last := int64(0)
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		l, known := linkInfo(p.conn)
		if !known {
			return want, nil
		}

		now = time.Now()
		acked := p.written - l.inFlight
		p.measure(now, acked, l, pause > minPause)

		if acked > last && pause > minPause {
			p.busy.set(now)
		}
		if acked > last {
			last = acked
			moved = now
			p.extend(now)
		}

		allowance := p.window(l) - l.inFlight
		if allowance >= min(want, l.packet) {
			given := min(allowance, want)
			p.granted = allowance - given
			p.checked = now
			return given, nil
		}

		if idleTimeout := time.Duration(p.idleTimeout.Load()); idleTimeout > 0 && now.Sub(moved) > idleTimeout {
			return 0, os.ErrDeadlineExceeded
		}
		time.Sleep(pause)
	}
}

// window returns the limit of bytes in flight: one round trip's worth, and a little more to probe
// for a higher rate.
func (p *pacer) window(l link) int64 {
	return max(minPackets*l.packet, int64(p.rate*(min(l.roundTrip, 4*p.ahead)+p.ahead).Seconds()))
}

// measure updates the rate from the acknowledged bytes. It divides by the whole sample period,
// because a traffic shaper passes a first burst much faster than the rest.
func (p *pacer) measure(now time.Time, acked int64, l link, waited bool) {
	if now.Sub(p.measured) > rateLifetime && (p.rate == 0 || p.rate > initialRate) {
		p.rate = initialRate
	}

	took := now.Sub(p.since)
	sample := max(p.ahead, l.roundTrip)
	rate := float64(acked-p.from) / max(took, sample).Seconds()
	switch {
	case !waited && now.Sub(p.checked) > grantLifetime:
		p.from = acked
		p.since = now
	case waited && acked > p.from && took >= sample:
		p.rate = rate
		p.measured = now
		p.from = acked
		p.since = now
	case rate > p.rate:
		p.rate = rate
		p.measured = now
	}
}

// extend restarts the idle timeout.
func (p *pacer) extend(now time.Time) {
	if idleTimeout := time.Duration(p.idleTimeout.Load()); idleTimeout > 0 {
		_ = p.conn.SetDeadline(now.Add(idleTimeout)) // Write reports a closed connection
	}
}

// setIdleTimeout takes the time left until the deadline t as the idle timeout. A zero t means none.
func (p *pacer) setIdleTimeout(t time.Time) {
	left := time.Duration(0)
	if !t.IsZero() {
		left = time.Until(t)
	}
	p.idleTimeout.Store(int64(left))
}
