package database

import (
	"maps"
	"slices"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/pgsql/builtin"
)

// aggregateNames numbers the aggregates, because SQLite cannot hold a Go value.
var aggregateNames = slices.Sorted(maps.Keys(pgfunc.Accumulators))

// addAggregates registers PostgreSQL's aggregates, each also in its form for windows.
func (c *conn) addAggregates() error {
	for i := range 2 * len(aggregateNames) {
		name := builtin.Prefix + aggregateNames[i/2]
		current := uintptr(0)
		remove := uintptr(0)
		if i%2 == 1 {
			name, current, remove = name+pgfunc.Moving, cptr.OfFunc(groupResult), cptr.OfFunc(groupRemove)
		}

		text, err := libc.CString(name)
		if err != nil {
			return err
		}

		rc := lib.Xsqlite3_create_window_function(c.tls, c.db, text, -1,
			lib.SQLITE_UTF8|lib.SQLITE_INNOCUOUS, c.handle*uintptr(2*len(aggregateNames))+uintptr(i),
			cptr.OfFunc(groupAdd), cptr.OfFunc(groupEnd), current, remove, 0)
		libc.Xfree(c.tls, text)

		if rc != lib.SQLITE_OK {
			return c.failure(rc)
		}
	}
	return nil
}

// withGroup calls f with the state of the aggregate that SQLite is computing, and reports its error.
// The memory that SQLite keeps for the aggregate identifies that state.
func withGroup(tls *libc.TLS, result uintptr, f func(*conn, uintptr, *pgfunc.Group) error) {
	which := lib.Xsqlite3_user_data(tls, result)
	count := uintptr(2 * len(aggregateNames))
	c := conns.Of(which / count)

	key := lib.Xsqlite3_aggregate_context(tls, result, 1)
	if key == 0 {
		lib.Xsqlite3_result_error_nomem(tls, result)
		return
	}

	g := c.groups[key]
	if g == nil {
		g = pgfunc.NewGroup(aggregateNames[which%count/2], which%2 == 1)
		c.groups[key] = g
	}
	if err := f(c, key, g); err != nil {
		c.cause = Translated(err)
		lib.Xsqlite3_result_error_code(tls, result, lib.SQLITE_ERROR)
	}
}

// groupAdd is SQLite's xStep callback: it adds a row's arguments to an aggregate.
func groupAdd(tls *libc.TLS, result uintptr, argc int32, argv uintptr) {
	withGroup(tls, result, func(c *conn, _ uintptr, g *pgfunc.Group) error {
		if addsSmall(tls, g, unsafe.Slice(cptr.At[uintptr](argv), argc)) {
			return nil
		}

		arg := func(i int) uintptr { return *cptr.At[uintptr](argv + uintptr(i)*unsafe.Sizeof(argv)) }
		args := make([]Value, argc)

		copied, err := c.copyValues(args, func(i int) int64 { return cvalue.Size(tls, arg(i)) },
			func(i int) Value { return cvalue.Copy(tls, arg(i)) })
		if err != nil {
			return err
		}

		c.heap.grow(-copied)
		return g.Add(args, c.heap.take)
	})
}

// groupRemove is SQLite's xInverse callback: it removes the oldest row from a window.
func groupRemove(tls *libc.TLS, result uintptr, _ int32, _ uintptr) {
	withGroup(tls, result, func(c *conn, _ uintptr, g *pgfunc.Group) error {
		c.heap.grow(-g.RemoveOldest())
		return nil
	})
}

// groupResult is SQLite's xValue callback: it passes the aggregate's present value to SQLite.
func groupResult(tls *libc.TLS, result uintptr) {
	withGroup(tls, result, func(c *conn, _ uintptr, g *pgfunc.Group) error {
		if g.Stale() && progress(tls, c.handle) != 0 { // starting again may take long
			return c.running.Err()
		}
		value, err := g.Result()
		if rc := cvalue.SetResult(tls, result, value); rc != lib.SQLITE_OK {
			lib.Xsqlite3_result_error_code(tls, result, rc)
		}
		return err
	})
}

// groupEnd is called once for each state, also if the statement fails.
func groupEnd(tls *libc.TLS, result uintptr) {
	groupResult(tls, result)
	withGroup(tls, result, func(c *conn, key uintptr, g *pgfunc.Group) error {
		c.heap.grow(-g.Held())
		delete(c.groups, key)
		return nil
	})
}
