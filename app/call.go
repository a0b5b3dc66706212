package app

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"trivet/app/wire"
)

// Estimated memory overheads in bytes, in addition to the data itself.
const (
	callCost  = 8 << 10
	valueCost = 128 // bytes charged for each decoded value in a call's header
	// FetchWindow is the number of bytes of an unread response that [Config.Transport] may buffer.
	FetchWindow = 128 << 10
	fileCost    = 256 << 10
)

// reply is the result of a call.
type reply struct {
	head any
	body []byte
	span string // text for the trace, even if the call failed; empty for no span
}

type service struct {
	serve   func(*event, wire.Frame) (reply, error)
	ordered bool // an event's ordered calls take effect in the order in which they were made
	// keeps is the number of bytes, beyond the call's own, that stay charged until the event ends.
	// If it is 0, nothing stays charged.
	keeps int64
}

// services lists every call by which an application can act outside its process.
var services = map[string]service{
	"query":        {serve: typed((*event).query), ordered: true},
	"batch":        {serve: typed((*event).batch), ordered: true},
	"exec":         {serve: typed((*event).exec), ordered: true},
	"d1":           {serve: typed((*event).d1), ordered: true},
	"mail":         {serve: typed((*event).mail), ordered: true},
	"forward":      {serve: typed((*event).forward), ordered: true},
	"reject":       {serve: typed((*event).reject), ordered: true},
	"cache.get":    {serve: typed((*event).cacheGet), ordered: true},
	"cache.put":    {serve: typed((*event).cachePut), ordered: true},
	"cache.delete": {serve: typed((*event).cacheDelete), ordered: true},
	"cache.list":   {serve: typed((*event).cacheList), ordered: true},
	"storage":      {serve: typed((*event).storage), ordered: true},
	"files":        {serve: typed((*event).files), ordered: true, keeps: fileCost},
	"fetch":        {serve: typed((*event).fetch), keeps: FetchWindow},
	"read":         {serve: typed((*event).read)},
}

// costOf estimates the memory of a decoded call. Two bytes of JSON can become a map.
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

// run serves a call and converts a panic to an error, since no HTTP server recovers this goroutine.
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

// typed wraps serve in a function that first decodes the call's JSON head.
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
