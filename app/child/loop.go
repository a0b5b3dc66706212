package child

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"time"

	"trivet/app/child/builtin"
	"trivet/app/child/bundle"
	"trivet/app/child/intl"
	"trivet/app/child/native"
	"trivet/app/child/quickjs"
	"trivet/app/wire"
	"trivet/internal/app/workers"
)

//go:embed js
var scripts embed.FS

// modules lists the files in js that every application needs, in dependency order.
var modules = []string{
	"idl", "loop", "events", "console", "readable", "writable", "encoding", "url", "blob", "clone",
	"headers", "body", "fetch", "lazy", "regexp", "database", "store", "kv", "r2object", "r2",
	"env", "workers", "main",
}

const (
	// opTimer is the operation of the frame that the loop generates when a timer is due.
	opTimer = "timer"
	// longTurn is the turn duration above which output is flushed at once instead of batched.
	longTurn = time.Millisecond
)

// loop runs the turns of all events, one at a time.
type loop struct {
	node    *link
	meter   *meter
	setup   wire.Setup
	program *bundle.Program
	isolate *quickjs.Isolate
	budget  native.Budget
	// Functions exported by main.js.
	dispatch, settle, rejected quickjs.Value

	accounts map[uint32]*account // by ID of running event
	ended    []uint32            // events that ended in this turn
	alarm    time.Time           // when the next timer is due; zero: there is none
	sleeper  uint32              // the event that owns that timer
}

// account tracks an event's CPU time.
type account struct{ used, limit time.Duration }

func serve(node *link, m *meter, setup wire.Setup, load wire.Frame) (err error) {
	l := &loop{node: node, meter: m, setup: setup, program: bundle.Open(load.Body),
		accounts: map[uint32]*account{}}
	defer node.flush()
	load.Body = nil
	if err = l.boot(); err == nil {
		err = l.turn(load)
	}
	for err == nil {
		err = l.step()
	}
	return err
}

func (l *loop) boot() error {
	l.isolate = quickjs.New(l, l.setup.Memory)
	l.isolate.SetLoader(l.source)
	l.budget = native.Budget{Memory: l.setup.Memory, Interrupted: l.Interrupted}
	var last quickjs.Module
	for _, name := range modules {
		source, err := scripts.ReadFile("js/" + name + ".js")
		if err == nil {
			last, err = l.isolate.Evaluate("trivet/"+name+".js", source)
		}
		if err != nil {
			return fmt.Errorf("load %s.js: %w", name, err)
		}
	}
	l.dispatch = l.isolate.Property(last.Exports, "dispatch")
	l.settle = l.isolate.Property(last.Exports, "settle")
	l.rejected = l.isolate.Property(last.Exports, "rejected")
	_, err := l.isolate.Evaluate("cloudflare:workers", []byte(`export * from "trivet/workers.js"`))
	return err
}

// step gives a turn to a frame and one to a timer, so that neither kind starves the other.
func (l *loop) step() error {
	if l.alarm.IsZero() || !l.node.quietFor(time.Until(l.alarm)) {
		frame, err := l.node.receive()
		if err != nil {
			return err
		}
		if err := l.turn(frame); err != nil {
			return err
		}
	}
	if l.alarm.IsZero() || time.Now().Before(l.alarm) {
		return nil
	}
	l.alarm = time.Time{}
	return l.turn(wire.Frame{Op: opTimer, Event: l.sleeper})
}

func (l *loop) turn(f wire.Frame) error {
	switch f.Op {
	case wire.Load:
		l.accounts[f.Event] = &account{limit: l.setup.StartCPU}
	case wire.Email, wire.Scheduled:
		l.accounts[f.Event] = &account{limit: l.setup.JobCPU}
	case wire.Fetch:
		l.accounts[f.Event] = &account{limit: l.setup.CPU}
	}
	a := l.accounts[f.Event]
	if a == nil {
		return nil // the event ended while the frame was in transit
	}
	before := a.used
	err := l.run(f, a)
	switch {
	case l.isolate.Exhausted:
		err = l.stop(f.Event, wire.LimitMemory)
	case a.used > a.limit:
		err = l.stop(f.Event, wire.LimitCPU)
	}
	for _, event := range l.ended {
		l.finish(event, "")
	}
	l.ended = l.ended[:0]
	if err == nil && a.used-before > longTurn {
		err = l.node.flush()
	}
	return err
}

func (l *loop) run(f wire.Frame, a *account) error {
	l.meter.begin(f.Event, a.used, a.limit)
	defer func() { a.used = l.meter.end() }()
	var body any
	if len(f.Body) > 0 {
		body = f.Body
	}
	err := l.isolate.Call(l.dispatch, f.Op, int(f.Event), int(f.Call), string(f.Head), body)
	l.isolate.RunJobs()
	return errors.Join(err, l.isolate.Call(l.settle))
}

// stop ends an event that has exceeded a limit. The others may finish; the node sends no new ones.
func (l *loop) stop(event uint32, limit string) error {
	l.finish(event, limit)
	l.isolate.Exhausted = false
	return l.run(wire.Frame{Op: wire.Cancel, Event: event}, &account{limit: grace})
}

func (l *loop) finish(event uint32, exceeded string) {
	if a := l.accounts[event]; a != nil {
		delete(l.accounts, event)
		usage := wire.Usage{CPU: a.used, Memory: l.isolate.TakePeak(), Exceeded: exceeded}
		l.node.sendDone(event, usage)
	}
}

// Interrupted implements [quickjs.Host].
func (l *loop) Interrupted() bool { return l.isolate.Exhausted || l.meter.over() }

// Rejected implements [quickjs.Host].
func (l *loop) Rejected(promise, reason quickjs.Value, handled bool) {
	_ = l.isolate.Call(l.rejected, promise, reason, handled) // fails only beyond a limit
}

// Native implements [quickjs.Host]. The first argument names the function.
func (l *loop) Native(all []any) (any, error) {
	name, args := native.Args(all).String(0), native.Args(all[min(1, len(all)):])
	switch name {
	case "send":
		return nil, l.send(wire.Frame{Op: args.String(0), Event: uint32(args.Int(1)),
			Call: uint32(args.Int(2)), Head: args.Bytes(3), Body: args.Bytes(4)})
	case "end":
		l.ended = append(l.ended, uint32(args.Int(0)))
		return nil, nil
	case "alarm":
		l.sleeper = uint32(args.Int(0))
		l.alarm = time.Now().Add(time.Duration(args.Int(1)) * time.Millisecond)
		return nil, nil
	case "evaluate":
		return l.evaluate()
	case "isScript":
		return l.isScript(), nil
	case "import":
		return l.isolate.Import("trivet/" + args.String(0))
	case "builtin":
		module, support := builtin.Lookup(args.String(0))
		return []any{module, support != builtin.Unknown, support == builtin.Implemented}, nil
	case "intl":
		return intl.Call(args)
	case "trackContext":
		return l.trackContext()
	case "locate":
		l.meter.exempt(l.program.LoadMap)
		return l.program.Locate(args.String(0)), nil
	}
	return l.budget.Call(name, args)
}

func (l *loop) isScript() bool { return bytes.HasPrefix(l.program.Code, []byte(workers.ScriptMark)) }

// evaluate runs the program, and returns the promise and the exports of a module.
func (l *loop) evaluate() ([]any, error) {
	if callsScrypt(l.program.Code) {
		l.budget.PrepareScrypt() // at start-up, whose limit is higher than that of a login
	}
	code := accelerate(l.program.Code)
	if l.isScript() {
		return nil, l.isolate.RunScript(bundle.Name, code)
	}
	module, err := l.isolate.Evaluate(bundle.Name, code)
	return []any{module.Evaluated, module.Exports}, err
}

func (l *loop) send(f wire.Frame) error {
	if f.Size() > l.setup.MaxFrame {
		return errors.New(l.setup.TooLarge)
	}
	// An event over its limit must have no further effects, even if the program catches the error.
	if f.Event != l.meter.event || !l.Interrupted() {
		l.node.send(f)
	}
	return nil
}
