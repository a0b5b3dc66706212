package app

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"trivet/app/wire"
)

// About the memory that things take besides their data.
const (
	callCost  = 8 << 10
	valueCost = 128 // of a decoded value in the head of a call
	// FetchWindow is what [Config.Transport] may buffer of a response that nobody reads.
	FetchWindow = 128 << 10
	fileCost    = 256 << 10
)

// reply is the result of a call.
type reply struct {
	head any
	body []byte
	span string // what the trace shows, also of a call that failed; empty: nothing
}

type service struct {
	serve   func(*event, wire.Frame) (reply, error)
	ordered bool // an event's calls of these take effect in the order in which it made them
	// What a call keeps, besides itself, until the event is over; 0: not even itself.
	keeps int64
}

// services are all that an application can do outside of its process.
var services = map[string]service{
	"query":        {serve: typed((*event).query), ordered: true},
	"batch":        {serve: typed((*event).batch), ordered: true},
	"mail":         {serve: typed((*event).mail), ordered: true},
	"forward":      {serve: typed((*event).forward), ordered: true},
	"reject":       {serve: typed((*event).reject), ordered: true},
	"cache.get":    {serve: typed((*event).cacheGet), ordered: true},
	"cache.put":    {serve: typed((*event).cachePut), ordered: true},
	"cache.delete": {serve: typed((*event).cacheDelete), ordered: true},
	"cache.list":   {serve: typed((*event).cacheList), ordered: true},
	"files":        {serve: typed((*event).files), ordered: true, keeps: fileCost},
	"fetch":        {serve: typed((*event).fetch), keeps: FetchWindow},
	"read":         {serve: typed((*event).read)},
}

// costOf is about the memory of a decoded call. Two bytes of JSON can become a map.
func costOf(f wire.Frame) int64 {
	cost, quoted := callCost+f.Size(), false
	for i := 0; i < len(f.Head); i++ {
		switch f.Head[i] {
		case '\\':
			i++
		case '"':
			quoted = !quoted
		case '[', '{', ',', ':':
			if !quoted {
				cost += valueCost
			}
		}
	}
	return cost
}

// run turns a panic into an error: no server stands above this goroutine to do that.
func (s service) run(e *event, f wire.Frame) (_ reply, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error in %s: %v", f.Op, cause)
			e.fail(err)
		}
	}()
	if s.keeps > 0 {
		if err := e.hold(s.keeps + costOf(f)); err != nil {
			return reply{}, err
		}
	}
	return s.serve(e, f)
}

// typed decodes the head of a call.
func typed[Head any](
	serve func(*event, Head, []byte) (reply, error),
) func(*event, wire.Frame) (reply, error) {
	return func(e *event, f wire.Frame) (reply, error) {
		var head Head
		decoder := json.NewDecoder(bytes.NewReader(f.Head))
		decoder.DisallowUnknownFields()
		decoder.UseNumber()
		if err := decoder.Decode(&head); err != nil {
			return reply{}, fmt.Errorf("invalid arguments for %s: %w", f.Op, err)
		}
		return serve(e, head, f.Body)
	}
}

// call serves a call in the background.
func (e *event) call(f wire.Frame) {
	s, known := services[f.Op]
	cost := costOf(f)
	switch {
	case !known:
		e.refuse(f, errors.New("unknown call"))
	case int64(len(f.Body)) > e.Limits.of(Body):
		e.refuse(f, e.Limits.exceeded(Body))
	case !e.buffers.TryAcquire(cost):
		e.refuse(f, e.Limits.exceeded(ChildMemory))
	default:
		before, done := e.ordered, make(chan struct{})
		if s.ordered {
			e.ordered = done
		}
		go func() {
			defer e.buffers.Release(cost)
			defer close(done)
			if s.ordered && before != nil {
				<-before
			}
			e.answer(f, s)
		}()
	}
}

func (e *event) answer(f wire.Frame, s service) {
	if e.ctx.Err() != nil {
		return
	}
	start := time.Now()
	r, err := s.run(e, f)
	if r.span != "" {
		e.span(f.Op, r.span, start, err)
	}
	if err != nil {
		e.refuse(f, err)
		return
	}
	e.send(wire.Frame{Op: wire.Reply, Call: f.Call, Head: encode(r.head), Body: r.body})
}

func (e *event) refuse(f wire.Frame, err error) {
	if e.ctx.Err() == nil {
		e.send(wire.Frame{Op: wire.Refuse, Call: f.Call, Head: encode(err.Error())})
	}
}
