// Package quickjs binds the QuickJS JavaScript engine. A process has one [Isolate], which lives as
// long as the process and is used by one goroutine.
//
// The package calls modernc.org/libquickjs directly, because the wrapper modernc.org/quickjs cannot
// pass binary data and reports neither unhandled rejections nor failed allocations. The engine is C
// translated to Go, with raw pointers, so only a sandboxed process may run it.
//
// It imports no other Trivet package.
package quickjs
