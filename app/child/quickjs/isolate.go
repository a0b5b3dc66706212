package quickjs

import (
	"errors"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// Host receives the callbacks of an isolate.
type Host interface {
	// Native implements the JavaScript global function native. An error is thrown as a TypeError.
	Native(args []any) (any, error)
	// Interrupted is polled while a program runs. Returning true stops the program.
	Interrupted() bool
	// Rejected is called when a promise is rejected without a handler, or later gains one.
	Rejected(promise, reason Value, handled bool)
}

// Isolate is a JavaScript heap with its global object.
type Isolate struct {
	// Exhausted is set when an allocation fails, even if the program catches the error.
	Exhausted bool

	host             Host
	tls              *libc.TLS
	runtime, context uintptr
	heap             *lib.TJSMallocState
	peak             lib.Tsize_t
	allocator        lib.TJSMallocFunctions // the engine's original allocator
	loader           func(name string) ([]byte, error)
	async            *asyncContext // nil until TrackContext
}

// isolate is global so that the engine's callbacks can reach it.
var isolate *Isolate

// errNoMemory ends the process when the system has no more memory, as Go's runtime does.
var errNoMemory = errors.New("out of memory")

// maxDepth limits recursion, in frames. The frames are on the goroutine's stack.
const maxDepth = 3000

// cast reinterprets a word: an address as a pointer, a top-level function as an address, or back.
func cast[To, From any](word From) To { return *(*To)(unsafe.Pointer(&word)) }

// New creates the process's isolate, with a heap limit of memory bytes.
func New(host Host, memory int64) *Isolate {
	tls := libc.NewTLS()
	rt := lib.XJS_NewRuntime(tls)
	malloc := &cast[*lib.TJSRuntime](rt).Fmalloc_ctx
	i := &Isolate{host: host, tls: tls, runtime: rt, context: lib.XJS_NewContext(tls, rt),
		heap: &malloc.Fmalloc_state, allocator: malloc.Fmf}
	isolate = i
	malloc.Fmf.Fjs_malloc = cast[uintptr](onMalloc)
	malloc.Fmf.Fjs_realloc = cast[uintptr](onRealloc)
	lib.XJS_SetMemoryLimit(tls, rt, lib.Tsize_t(memory))
	lib.XJS_SetMaxStackSize(tls, rt, maxDepth)
	lib.XJS_SetInterruptHandler(tls, rt, cast[uintptr](onInterrupt), 0)
	lib.XJS_SetHostPromiseRejectionTracker(tls, rt, cast[uintptr](onRejection), 0)
	name := toC(tls, "native")
	defer libc.Xfree(tls, name)
	native := lib.XJS_NewCFunction2(tls, i.context, cast[uintptr](onNative), name, 0,
		lib.EJS_CFUNC_generic, 0)
	lib.XJS_SetPropertyStr(tls, i.context, lib.XJS_GetGlobalObject(tls, i.context), name, native)
	return i
}

func onMalloc(tls *libc.TLS, state uintptr, size lib.Tsize_t) uintptr {
	return onRealloc(tls, state, 0, size)
}

func onRealloc(tls *libc.TLS, state, old uintptr, size lib.Tsize_t) uintptr {
	type realloc = func(*libc.TLS, uintptr, uintptr, lib.Tsize_t) uintptr
	p := cast[realloc](isolate.allocator.Fjs_realloc)(tls, state, old, size)
	heap := isolate.heap
	isolate.peak = max(isolate.peak, heap.Fmalloc_size)
	if p == 0 && size > 0 {
		if heap.Fmalloc_size+size <= heap.Fmalloc_limit {
			panic(errNoMemory)
		}
		isolate.Exhausted = true
	}
	// The engine would put off collecting cycles until the heap is beyond its limit.
	threshold := &cast[*lib.TJSRuntime](isolate.runtime).Fmalloc_gc_threshold
	*threshold = min(*threshold, (heap.Fmalloc_size+heap.Fmalloc_limit)/2)
	return p
}

func onInterrupt(_ *libc.TLS, _, _ uintptr) int32 {
	return libc.Bool32(isolate.host.Interrupted())
}

func onRejection(_ *libc.TLS, _ uintptr, promise, reason Value, handled int32, _ uintptr) {
	isolate.host.Rejected(promise, reason, handled != 0)
}

func onNative(_ *libc.TLS, _ uintptr, _ Value, argc int32, argv uintptr) Value {
	args := make([]any, argc)
	for n, v := range unsafe.Slice(cast[*Value](argv), argc) {
		args[n] = isolate.toGo(v)
	}
	result, err := isolate.host.Native(args)
	if err == nil {
		return isolate.toJS(result)
	}
	return isolate.throw(err)
}

// throw raises a TypeError and returns the exception marker.
func (i *Isolate) throw(err error) Value {
	tls := i.tls
	format, text, list := toC(tls, "%s"), toC(tls, err.Error()), tls.Alloc(wordSize)
	defer libc.Xfree(tls, format)
	defer libc.Xfree(tls, text)
	defer tls.Free(wordSize)
	return lib.XJS_ThrowTypeError(tls, i.context, format, libc.VaList(list, text))
}

// TakePeak returns the largest size of the heap since the last call, in bytes.
func (i *Isolate) TakePeak() int64 {
	peak := max(i.peak, i.heap.Fmalloc_size)
	i.peak = 0
	return int64(peak)
}

// Module is an evaluated module. Later modules can import it by name.
type Module struct {
	Evaluated Value // a promise
	Exports   Value
}

// Evaluate compiles a module and runs it as far as its first await.
func (i *Isolate) Evaluate(name string, source []byte) (Module, error) {
	compiled := i.compile(name, source)
	if err := i.check(compiled); err != nil {
		return Module{}, err
	}
	promise := lib.XJS_EvalFunction(i.tls, i.context, compiled)
	if err := i.check(promise); err != nil {
		return Module{}, err
	}
	exports := lib.XJS_GetModuleNamespace(i.tls, i.context, cast[uintptr](compiled.Fu))
	return Module{Evaluated: promise, Exports: exports}, i.check(exports)
}

// Property returns a property of an object. The reference is never released.
func (i *Isolate) Property(object Value, name string) Value {
	key := toC(i.tls, name)
	defer libc.Xfree(i.tls, key)
	return lib.XJS_GetPropertyStr(i.tls, i.context, object, key)
}

// Call calls a JavaScript function and discards its result.
func (i *Isolate) Call(function Value, args ...any) error {
	result, err := i.call(function, args...)
	i.free(result)
	return err
}

func (i *Isolate) call(function Value, args ...any) (Value, error) {
	size := len(args) * int(unsafe.Sizeof(function))
	argv := i.tls.Alloc(size)
	defer i.tls.Free(size)
	values := unsafe.Slice(cast[*Value](argv), len(args))[:0]
	defer func() {
		for _, v := range values {
			i.free(v)
		}
	}()
	for _, arg := range args {
		v := i.toJS(arg)
		if err := i.check(v); err != nil {
			return undefined, err
		}
		values = append(values, v)
	}
	result := lib.XJS_Call(i.tls, i.context, function, undefined, int32(len(args)), argv)
	return result, i.check(result)
}

// RunJobs runs microtasks until none is left.
func (i *Isolate) RunJobs() {
	context := i.tls.Alloc(wordSize)
	defer i.tls.Free(wordSize)
	for more := true; more; {
		if i.async != nil {
			i.enterNextJob()
		}
		// A job fails only when interrupted, which the host already knows about.
		more = lib.XJS_ExecutePendingJob(i.tls, i.runtime, context) != 0
	}
}

// check returns the pending exception as an error if v is the exception marker.
func (i *Isolate) check(v Value) error {
	if v.Ftag != lib.EJS_TAG_EXCEPTION {
		return nil
	}
	thrown := lib.XJS_GetException(i.tls, i.context)
	defer i.free(thrown)
	return errors.New(i.text(thrown))
}
