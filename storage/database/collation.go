package database

import (
	"maps"
	"slices"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/cptr"
	"trivet/pgsql/types"
)

// collationNames and collations number the collations, because SQLite cannot hold a Go value.
var collationNames, collations = func() (names []string, orders []func(a, b string) int) {
	names = slices.Sorted(maps.Keys(types.Collations))
	for _, name := range names {
		orders = append(orders, types.Collations[name])
	}
	return names, orders
}()

// addCollations registers the orders of PostgreSQL's types.
func (c *conn) addCollations() error {
	for i, name := range collationNames {
		text, err := libc.CString(name)
		if err != nil {
			return err
		}

		rc := lib.Xsqlite3_create_collation(c.tls, c.db, text, lib.SQLITE_UTF8, uintptr(i),
			cptr.OfFunc(collate))
		libc.Xfree(c.tls, text)

		if rc != lib.SQLITE_OK {
			return c.failure(rc)
		}
	}
	return nil
}

func collate(_ *libc.TLS, which uintptr, sizeA int32, a uintptr, sizeB int32, b uintptr) int32 {
	return int32(collations[which](unsafe.String(cptr.At[byte](a), sizeA),
		unsafe.String(cptr.At[byte](b), sizeB)))
}
