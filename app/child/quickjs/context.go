package quickjs

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// asyncContext holds a value that each job inherits from the code that queued it.
type asyncContext struct {
	current Value
	byJob   map[uintptr]Value
}

// TrackContext enables the asynchronous context. From then on, await wraps its operand with the
// given promise constructor. It returns a JavaScript function that returns the current context
// and, if called with an argument, replaces it.
func (i *Isolate) TrackContext(awaited Value) Value {
	i.async = &asyncContext{current: undefined, byJob: map[uintptr]Value{}}
	cast[*lib.TJSContext](i.context).Fpromise_ctor = i.toJS(awaited)
	return lib.XJS_NewCFunction2(i.tls, i.context, cast[uintptr](onContext), 0, 0,
		lib.EJS_CFUNC_generic, 0)
}

func onContext(_ *libc.TLS, _ uintptr, _ Value, argc int32, argv uintptr) Value {
	previous := isolate.toJS(isolate.async.current)
	if argc > 0 {
		isolate.labelJobs()
		isolate.setContext(isolate.toJS(*cast[*Value](argv)))
	}
	return previous
}

// setContext takes over the reference to v.
func (i *Isolate) setContext(v Value) {
	i.free(i.async.current)
	i.async.current = v
}

// jobs returns the head of the engine's circular list of jobs.
func (i *Isolate) jobs() *lib.Tlist_head { return &cast[*lib.TJSRuntime](i.runtime).Fjob_list }

// labelJobs gives the current context to the jobs that were queued since the last call.
func (i *Isolate) labelJobs() {
	head := uintptr(unsafe.Pointer(i.jobs()))
	for job := i.jobs().Fprev; job != head; job = cast[*lib.Tlist_head](job).Fprev {
		if _, labelled := i.async.byJob[job]; labelled {
			return
		}
		i.async.byJob[job] = i.toJS(i.async.current)
	}
}

// enterNextJob switches to the context of the next job, or clears the context if there is no job.
func (i *Isolate) enterNextJob() {
	i.labelJobs()
	next, queued := i.async.byJob[i.jobs().Fnext]
	if !queued {
		next = undefined
	}
	delete(i.async.byJob, i.jobs().Fnext)
	i.setContext(next)
}
