// Package sqlcount counts the statements that SQLite runs in this process.
package sqlcount

import (
	"sync"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

var statements atomic.Uint64

// Start makes all connections that are opened afterwards count their statements.
var Start = sync.OnceFunc(func() {
	tls := libc.NewTLS()
	defer tls.Close()
	if lib.Xsqlite3_auto_extension(tls, pointerTo(trace)) != lib.SQLITE_OK {
		panic("sqlcount: SQLite refused the extension")
	}
})

// Statements returns how many statements have begun to run.
func Statements() uint64 { return statements.Load() }

// trace is an extension's entry point, which SQLite calls for each new connection.
func trace(tls *libc.TLS, db, _, _ uintptr) int32 {
	return lib.Xsqlite3_trace_v2(tls, db, lib.SQLITE_TRACE_STMT, pointerTo(count), 0)
}

func count(_ *libc.TLS, _ uint32, _, _, _ uintptr) int32 {
	statements.Add(1)
	return 0
}

// pointerTo returns a top-level function in the form in which the translated C code calls it.
func pointerTo[F any](f F) uintptr { return *(*uintptr)(unsafe.Pointer(&f)) }
