package database

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
)

// functionNames numbers the functions, because SQLite cannot hold a Go value.
var functionNames = slices.Concat(slices.Sorted(maps.Keys(builtin.All)),
	slices.Sorted(maps.Keys(contextualFunctions)))

// function is one of [functionNames], with its definition.
type function struct {
	name       string
	pure       builtin.Function
	contextual sqlfunc.Function // if it has a body, pure has none
	shortcut   shortcut         // may be nil
}

var functions = func() (all []function) {
	for _, name := range functionNames {
		all = append(all, function{name, builtin.All[name], contextualFunctions[name], shortcuts[name]})
	}
	return all
}()

// addFunctions registers PostgreSQL's functions. They reach nothing outside the database, so a
// schema may use them.
func (c *conn) addFunctions() error {
	for i, name := range functionNames {
		flags := int32(lib.SQLITE_UTF8 | lib.SQLITE_INNOCUOUS)
		if contextualFunctions[name].Kind == sqlfunc.Stable {
			flags |= lib.SQLITE_DETERMINISTIC
		}

		text, err := libc.CString(builtin.Prefix + name)
		if err != nil {
			return err
		}

		which := c.handle*uintptr(len(functionNames)) + uintptr(i)
		rc := lib.Xsqlite3_create_function(c.tls, c.db, text, -1, flags, which, cptr.OfFunc(call), 0,
			0)
		libc.Xfree(c.tls, text)

		if rc != lib.SQLITE_OK {
			return c.failure(rc)
		}
	}
	return nil
}

// call is SQLite's callback for all of [functions]. Its user data encodes both the connection's handle and
// the function's number.
func call(tls *libc.TLS, result uintptr, argc int32, argv uintptr) {
	which := lib.Xsqlite3_user_data(tls, result)
	count := uintptr(len(functionNames))

	f := &functions[which%count]
	if f.shortcut != nil && f.shortcut(tls, result, unsafe.Slice(cptr.At[uintptr](argv), argc)) {
		return
	}

	c := conns.Of(which / count)
	if cptr.At[lib.Tsqlite3_context](result).FpVdbe == 0 && f.contextual.Body != nil {
		return // the planner wants a value for an estimate, but no statement is running that f could use
	}
	if c.interrupted() { // check for cancellation: one call may take as long as many VM steps
		lib.Xsqlite3_result_error_code(tls, result, lib.SQLITE_INTERRUPT)
		return
	}

	if err := c.call(f, result, int(argc), argv); err != nil {
		c.cause = Translated(err)
		lib.Xsqlite3_result_error_code(tls, result, lib.SQLITE_ERROR)
	}
}

// call calls a function within the connection's memory limit, and passes its result to SQLite.
func (c *conn) call(f *function, result uintptr, argc int, argv uintptr) error {
	arg := func(i int) uintptr { return *cptr.At[uintptr](argv + uintptr(i)*unsafe.Sizeof(argv)) }
	args := make([]Value, argc)
	refused := c.heap.refused

	copied, err := c.copyValues(args, func(i int) int64 { return cvalue.Size(c.tls, arg(i)) },
		func(i int) Value { return cvalue.Copy(c.tls, arg(i)) })
	if err != nil {
		return err
	}
	defer c.heap.grow(-copied)

	if c.heap.refused != refused { // a value that SQLite could not allocate looks empty
		return c.heap.refused
	}

	var value Value
	var denied error
	if f.contextual.Body != nil {
		value, err = c.callContextual(f, args)
	} else {
		denied = c.heap.during(c.running, builtin.Memory(f.name, args), func() {
			value, err = f.pure.Call(args)
		})
	}

	if err = cmp.Or(denied, err); err != nil {
		return err
	}

	if rc := cvalue.SetResult(c.tls, result, value); rc != lib.SQLITE_OK {
		lib.Xsqlite3_result_error_code(c.tls, result, rc)
	}
	return nil
}

// Translated converts a pgsql.Error to an [Error]. It returns other errors unchanged, also that of [RowsLost].
func Translated(err error) error {
	if e, ok := errors.AsType[*pgsql.Error](err); ok && StateOf(err) != StateUnknown {
		return &Error{State: State(e.State), Message: e.Message, Hint: e.Hint, Offset: e.Offset,
			Detail: e.Detail, Table: e.Table, Column: e.Column, Constraint: e.Constraint}
	}
	return err
}
