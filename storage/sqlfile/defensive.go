package sqlfile

import (
	"reflect"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
	"zombiezen.com/go/sqlite"
)

// setDefensive keeps SQL from corrupting the file of c. The driver's SetDefensive (v1.4.2) leaves
// out the last argument, where to report the result: SQLite then writes to whatever address is in
// the heap behind the list.
func setDefensive(c *sqlite.Conn) error {
	tls := libc.NewTLS()
	defer tls.Close()
	const on, nowhere = int32(1), uintptr(0)
	list := libc.NewVaList(on, nowhere)
	defer libc.Xfree(tls, list)
	db := uintptr(reflect.ValueOf(c).Elem().FieldByName("conn").Uint())
	return sqlite.ResultCode(lib.Xsqlite3_db_config(tls, db, lib.SQLITE_DBCONFIG_DEFENSIVE, list)).ToError()
}
