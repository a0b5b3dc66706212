package database

import (
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/cptr"
)

// SQLite tells a table of its own LIKE, but not of the functions that stand for PostgreSQL's. So a translation adds
// a call of [mailview.MayMatch], which is always true, and which the table takes for [OpLike].

// addMayMatch registers that function.
func (c *conn) addMayMatch() error {
	name, err := libc.CString(mailview.MayMatch)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, name)

	const flags = lib.SQLITE_UTF8 | lib.SQLITE_INNOCUOUS | lib.SQLITE_DETERMINISTIC
	if rc := lib.Xsqlite3_create_function(c.tls, c.db, name, 2, flags, 0, cptr.OfFunc(mayMatch), 0, 0); rc != lib.SQLITE_OK {
		return c.failure(rc)
	}
	return nil
}

func mayMatch(tls *libc.TLS, result uintptr, _ int32, _ uintptr) {
	lib.Xsqlite3_result_int(tls, result, 1)
}

// findFunction is SQLite's xFindFunction callback.
func findFunction(_ *libc.TLS, _ uintptr, _ int32, name, function, _ uintptr) int32 {
	if libc.GoString(name) != mailview.MayMatch {
		return 0
	}

	*cptr.At[uintptr](function) = cptr.OfFunc(mayMatch)
	return lib.SQLITE_INDEX_CONSTRAINT_FUNCTION
}
