package queue

import (
	"context"
	"crypto/rand"
	"time"

	"trivet/internal/base/work"
	"trivet/storage"
)

// combiner batches the requests that arrive while the previous batch is running. It adds no delay
// under light load and makes larger batches under heavy load. Any goroutine may send to in;
// only the one in work calls run.
type combiner[T any] struct {
	in       chan T
	maxBatch int
	run      func([]T)
}

func newCombiner[T any](most int, run func([]T)) *combiner[T] {
	return &combiner[T]{in: make(chan T), maxBatch: most, run: run}
}

// work runs until ctx ends.
func (c *combiner[T]) work(ctx context.Context) {
	for {
		var some []T
		select {
		case <-ctx.Done():
			return
		case first := <-c.in:
			some = append(some, first)
		}

		for more := true; more && len(some) < c.maxBatch; {
			select {
			case next := <-c.in:
				some = append(some, next)
			default:
				more = false
			}
		}

		c.run(some)
	}
}

// leaseRequest asks for recipients of a destination.
type leaseRequest struct {
	want   storage.QueueWant
	answer chan leaseAnswer // buffered
}

type leaseAnswer struct {
	token uint64
	err   error
}

// leaseFor leases due recipients of a destination. If it returns any, the caller counts as a holder
// of their lease.
func (q *Queue) leaseFor(ctx context.Context, domain string, most int) ([]storage.QueueRecipient, error) {
	request := leaseRequest{storage.QueueWant{Domain: domain, Max: most}, make(chan leaseAnswer, 1)}
	select {
	case q.leases.in <- request:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	answer := <-request.answer // takeLeases answers every request
	if answer.err != nil || answer.token == 0 {
		return nil, answer.err
	}

	found, err := q.cfg.Store.LeasedRecipients(context.WithoutCancel(ctx), answer.token, domain)
	if err != nil || len(found) == 0 {
		q.holders.add(answer.token, -1)
		return nil, err
	}
	return found, nil
}

// takeLeases serves a batch of lease requests with one command. Requests for the same destination
// need separate commands, because a token and a destination identify one worker's recipients.
func (q *Queue) takeLeases(requests []leaseRequest) {
	for len(requests) > 0 {
		var now, later []leaseRequest
		taken := make(map[string]bool, len(requests))
		for _, r := range requests {
			if taken[r.want.Domain] {
				later = append(later, r)
				continue
			}
			taken[r.want.Domain] = true
			now = append(now, r)
		}

		q.takeLease(now)
		requests = later
	}
}

// takeLease proposes one lease for requests with distinct destinations, and answers each. Every
// request counts as a holder of the lease, even if it got no recipients.
func (q *Queue) takeLease(requests []leaseRequest) {
	wants := make([]storage.QueueWant, len(requests))
	for i, r := range requests {
		wants[i] = r.want
	}

	q.holders.taking.Lock()
	defer q.holders.taking.Unlock()

	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), leaseTimeout)
	defer cancel()

	token, _, err := q.cfg.Store.LeaseQueue(ctx, q.cfg.Node, wants, q.cfg.Limits.Lease)
	if err == nil {
		q.holdUntil(begun.Add(q.cfg.Limits.Lease))
	}
	if err == nil && token != 0 {
		q.holders.add(token, len(requests))
	}

	for _, r := range requests {
		r.answer <- leaseAnswer{token, err}
	}
}

// Timeouts for log commands. A late lease is useless, but recording a result is retried until it
// succeeds.
const (
	leaseTimeout  = 10 * time.Second
	recordTimeout = 30 * time.Second
	recordPause   = time.Second
)

// recordRequest holds one worker's results.
type recordRequest struct {
	results []storage.QueueResult
	done    chan struct{}
}

// record records results in the background; the channel closes when that is done.
func (q *Queue) record(results []storage.QueueResult) <-chan struct{} {
	request := recordRequest{results, make(chan struct{})}
	q.unrecorded.Add(1)
	go func() { q.records.in <- request }()
	return request.done
}

// putRecords records the results of several workers in as few commands as possible. It retries
// until shutdown, because a lost result would cause a duplicate delivery.
func (q *Queue) putRecords(requests []recordRequest) {
	var all []storage.QueueResult
	for _, r := range requests {
		all = append(all, r.results...)
	}

	for len(all) > 0 {
		some := all[:min(len(all), storage.MaxResults)]
		all = all[len(some):]
		q.putResults(some)
	}

	for _, r := range requests {
		close(r.done)
		q.unrecorded.Done()
	}
}

// putResults records results in one command, and retries until that succeeds or the queue is cut off.
// All attempts share a request ID, so the command is applied once.
func (q *Queue) putResults(results []storage.QueueResult) {
	request := make([]byte, 16)
	rand.Read(request)
	for {
		ctx, cancel := context.WithTimeout(q.life, recordTimeout)
		refused, err := q.cfg.Store.RecordQueue(ctx, request, q.cfg.Node, results)
		cancel()

		if err == nil {
			if len(refused) > 0 {
				q.log.Warn("lease lost before results were recorded; recipients will be retried", "recipients", refused)
			}
			return
		}

		if q.life.Err() != nil {
			q.log.Error("cannot record delivery results; recipients will be retried", "recipients", len(results), "error", err)
			return
		}

		q.log.Warn("cannot record delivery results; retrying", "recipients", len(results), "error", err)
		work.Sleep(q.life, recordPause)
	}
}
