package database

import (
	"strings"
	"unsafe"

	"trivet/storage/internal/cptr"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// This file implements SQLite's virtual table interface (https://www.sqlite.org/vtab.html) for
// [Table], read-only.

// tableHead and cursorHead extend SQLite's structs for a table and a cursor with the handle of the
// Go value.
type tableHead struct {
	lib.Tsqlite3_vtab
	id uintptr
}

type cursorHead struct {
	lib.Tsqlite3_vtab_cursor
	id uintptr
}

// addTables registers the module for the given tables.
func (c *conn) addTables(tables []Table) error {
	// SQLite refers to the module until the connection is closed; dropTables frees it.
	pointer := libc.Xcalloc(c.tls, 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_module{})))
	if pointer == 0 {
		return c.failure(lib.SQLITE_NOMEM)
	}
	module := cptr.At[lib.Tsqlite3_module](pointer)
	module.FiVersion = 1
	module.FxCreate, module.FxConnect = cptr.OfFunc(createTable), cptr.OfFunc(connectTable)
	module.FxDisconnect, module.FxDestroy = cptr.OfFunc(disconnectTable), cptr.OfFunc(disconnectTable)
	module.FxBestIndex = cptr.OfFunc(bestIndex)
	module.FxOpen, module.FxClose = cptr.OfFunc(openScan), cptr.OfFunc(closeScan)
	module.FxFilter, module.FxNext, module.FxEof = cptr.OfFunc(filterScan), cptr.OfFunc(nextOfScan), cptr.OfFunc(endOfScan)
	module.FxColumn, module.FxRowid = cptr.OfFunc(columnOfScan), cptr.OfFunc(rowidOfScan)
	name, err := libc.CString(tableModule)
	if err != nil {
		libc.Xfree(c.tls, pointer)
		return err
	}
	defer libc.Xfree(c.tls, name)
	c.module, c.tableSet = pointer, tableSets.add(&tableSet{c: c, tables: tables})
	if rc := lib.Xsqlite3_create_module_v2(c.tls, c.db, name, pointer, c.tableSet, 0); rc != lib.SQLITE_OK {
		return c.failure(rc)
	}
	return nil
}

// dropTables frees the module of a closed connection.
func (c *conn) dropTables() {
	if c.module != 0 {
		tableSets.drop(c.tableSet)
		libc.Xfree(c.tls, c.module)
		c.module = 0
	}
}

// createTable must differ from connectTable, or SQLite would treat the module as an eponymous
// table.
func createTable(tls *libc.TLS, db, aux uintptr, argc int32, argv, into, message uintptr) int32 {
	return connectTable(tls, db, aux, argc, argv, into, message)
}

func connectTable(tls *libc.TLS, db, aux uintptr, argc int32, argv, into, _ uintptr) int32 {
	set := tableSets.of(aux)
	if set == nil || argc < 3 {
		return lib.SQLITE_ERROR
	}
	name := libc.GoString(*cptr.At[uintptr](argv + 2*unsafe.Sizeof(argv)))
	for i := range set.tables {
		if t := &set.tables[i]; strings.EqualFold(t.Name, name) {
			return set.connect(tls, db, t, into)
		}
	}
	return lib.SQLITE_ERROR
}

func (s *tableSet) connect(tls *libc.TLS, db uintptr, t *Table, into uintptr) int32 {
	declaration, err := libc.CString(t.declaration())
	if err != nil {
		return lib.SQLITE_NOMEM
	}
	defer libc.Xfree(tls, declaration)
	if rc := lib.Xsqlite3_declare_vtab(tls, db, declaration); rc != lib.SQLITE_OK {
		return rc
	}
	// Views may use the table although TRUSTED_SCHEMA is off.
	if rc := lib.Xsqlite3_vtab_config(tls, db, lib.SQLITE_VTAB_INNOCUOUS, 0); rc != lib.SQLITE_OK {
		return rc
	}
	pointer := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(tableHead{})))
	if pointer == 0 {
		return lib.SQLITE_NOMEM
	}
	cptr.At[tableHead](pointer).id = connecteds.add(&connected{set: s, table: t})
	*cptr.At[uintptr](into) = pointer
	return lib.SQLITE_OK
}

func disconnectTable(tls *libc.TLS, pointer uintptr) int32 {
	connecteds.drop(cptr.At[tableHead](pointer).id)
	libc.Xfree(tls, pointer)
	return lib.SQLITE_OK
}

// tableOps are the comparisons that are passed to a table.
var tableOps = map[uint8]Op{lib.SQLITE_INDEX_CONSTRAINT_EQ: OpEqual, lib.SQLITE_INDEX_CONSTRAINT_LT: OpLess, lib.SQLITE_INDEX_CONSTRAINT_LE: OpAtMost,
	lib.SQLITE_INDEX_CONSTRAINT_GT: OpGreater, lib.SQLITE_INDEX_CONSTRAINT_GE: OpAtLeast,
	lib.SQLITE_INDEX_CONSTRAINT_LIKE: OpLike, lib.SQLITE_INDEX_CONSTRAINT_GLOB: OpGlob}

// tableSize is the assumed number of rows of a table.
const tableSize = 1e6

// rangeKeeps is the assumed selectivity of an inequality.
const rangeKeeps = 0.25

// The assumed effect of constraints on columns without a key: each keeps few rows, and together
// they save part of the cost. That part is below half, so that an OR of them stays one scan.
const (
	unkeyedKeeps     = 0.01
	unkeyedCost      = 0.55
	unkeyedCostLarge = 0.8
)

// bestIndex selects the constraints that are passed to the table, and estimates the cost.
func bestIndex(tls *libc.TLS, pointer, infoPointer uintptr) int32 {
	t := connecteds.of(cptr.At[tableHead](pointer).id)
	info := cptr.At[lib.Tsqlite3_index_info](infoPointer)
	q := TableQuery{used: info.FcolUsed}
	rows, unkeyed := tableSize, 1.0
	missing := 0
	for _, c := range t.table.Columns {
		if c.Argument {
			missing++
		}
	}
	for i := range int(info.FnConstraint) {
		c := cptr.At[lib.Tsqlite3_index_constraint](info.FaConstraint + uintptr(i)*unsafe.Sizeof(lib.Tsqlite3_index_constraint{}))
		op, fits := tableOps[c.Fop]
		if c.FiColumn < 0 || !fits {
			continue
		}
		column := t.table.Columns[c.FiColumn]
		if column.Argument && c.Fusable == 0 && op == OpEqual {
			return lib.SQLITE_CONSTRAINT // another join order supplies the argument
		}
		if c.Fusable == 0 {
			continue
		}
		switch op, fits = passedAs(tls, infoPointer, int32(i), column, op); {
		case !fits:
			continue
		case column.Argument && op == OpEqual:
			missing--
		case column.Key == 0 && !column.Argument:
			unkeyed *= unkeyedKeeps
		case op == OpEqual:
			rows *= column.Key
		default:
			rows *= rangeKeeps
		}
		q.Constraints = append(q.Constraints, Constraint{Column: int(c.FiColumn), Op: op})
		cptr.At[lib.Tsqlite3_index_constraint_usage](info.FaConstraintUsage + uintptr(i)*unsafe.Sizeof(lib.Tsqlite3_index_constraint_usage{})).FargvIndex = int32(len(q.Constraints))
	}
	if missing > 0 {
		rows = 0 // without its arguments the table is empty
	}
	text := q.text()
	copied := lib.Xsqlite3_malloc(tls, int32(len(text)+1))
	if copied == 0 {
		return lib.SQLITE_NOMEM
	}
	copy(libc.GoBytes(copied, len(text)+1), text+"\x00")
	info.FidxStr, info.FneedToFreeIdxStr = copied, 1
	info.FestimatedRows = lib.Tsqlite3_int64(max(rows*unkeyed, 1))
	if unkeyed < 1 && t.table.Large {
		rows *= unkeyedCostLarge
	} else if unkeyed < 1 {
		rows *= unkeyedCost
	}
	info.FestimatedCost = max(rows, 1)
	return lib.SQLITE_OK
}

// passedAs returns the operator with which a column is told of the usable constraint i, if it is.
func passedAs(tls *libc.TLS, info uintptr, i int32, column TableColumn, op Op) (Op, bool) {
	collation := "BINARY" // which compares as Go does
	if name := lib.Xsqlite3_vtab_collation(tls, info, i); name != 0 {
		collation = strings.ToUpper(libc.GoString(name))
	}
	switch {
	case op == OpLike || op == OpGlob:
		return op, column.Searchable
	case column.Key > 0 || column.Argument:
		return op, collation == "BINARY"
	case op != OpEqual:
		return op, false
	case lib.Xsqlite3_vtab_in(tls, info, i, -1) != 0: // not a scan for each value
		whole := column.Searchable && collation == "BINARY"
		return OpIn, whole && lib.Xsqlite3_vtab_in(tls, info, i, 1) != 0
	case collation == "NOCASE":
		return OpLike, column.Searchable
	}
	return op, collation == "BINARY"
}

// listValues copies the right side of an IN.
func listValues(tls *libc.TLS, list uintptr) (values []Value, rc int32) {
	const size = int(unsafe.Sizeof(list))
	out := tls.Alloc(size)
	defer tls.Free(size)
	for rc = lib.Xsqlite3_vtab_in_first(tls, list, out); rc == lib.SQLITE_OK; {
		values = append(values, libraryValue(tls, *cptr.At[uintptr](out)))
		rc = lib.Xsqlite3_vtab_in_next(tls, list, out)
	}
	return values, rc
}

func openScan(tls *libc.TLS, table, into uintptr) int32 {
	pointer := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(cursorHead{})))
	if pointer == 0 {
		return lib.SQLITE_NOMEM
	}
	cptr.At[cursorHead](pointer).id = scans.add(&scan{at: connecteds.of(cptr.At[tableHead](table).id)})
	*cptr.At[uintptr](into) = pointer
	return lib.SQLITE_OK
}

func closeScan(tls *libc.TLS, cursor uintptr) int32 {
	scans.drop(cptr.At[cursorHead](cursor).id)
	libc.Xfree(tls, cursor)
	return lib.SQLITE_OK
}

func scanOf(cursor uintptr) *scan { return scans.of(cptr.At[cursorHead](cursor).id) }

func filterScan(tls *libc.TLS, cursor uintptr, _ int32, text uintptr, argc int32, argv uintptr) int32 {
	s := scanOf(cursor)
	q := queryOf(libc.GoString(text))
	for i := range min(len(q.Constraints), int(argc)) {
		c, value := &q.Constraints[i], *cptr.At[uintptr](argv + uintptr(i)*unsafe.Sizeof(argv))
		if c.Op != OpIn {
			c.Value = libraryValue(tls, value)
			continue
		}
		var rc int32
		if c.Value, rc = listValues(tls, value); rc != lib.SQLITE_DONE {
			return rc
		}
	}
	s.rows, s.end, s.row = nil, true, 0
	for i, c := range s.at.table.Columns {
		if _, given := q.Equal(i); c.Argument && !given {
			return lib.SQLITE_OK
		}
	}
	rows, err := s.at.table.Rows(s.at.set.context(), q)
	if err != nil {
		return s.at.set.failed(err)
	}
	s.rows = rows
	return s.next()
}

func (s *scan) next() int32 {
	more, err := s.rows.Next()
	if err != nil {
		return s.at.set.failed(err)
	}
	s.end = !more
	s.row++
	return lib.SQLITE_OK
}

func nextOfScan(_ *libc.TLS, cursor uintptr) int32 { return scanOf(cursor).next() }

func endOfScan(_ *libc.TLS, cursor uintptr) int32 {
	if scanOf(cursor).end {
		return 1
	}
	return 0
}

func rowidOfScan(_ *libc.TLS, cursor, into uintptr) int32 {
	s := scanOf(cursor)
	*cptr.At[int64](into) = s.row
	if identified, ok := s.rows.(interface{ RowID() int64 }); ok {
		*cptr.At[int64](into) = identified.RowID()
	}
	return lib.SQLITE_OK
}

func columnOfScan(tls *libc.TLS, cursor, result uintptr, column int32) int32 {
	s := scanOf(cursor)
	value, err := s.rows.Value(int(column))
	if err != nil {
		return s.at.set.failed(err)
	}
	return resultValue(tls, result, value)
}

// resultValue sets the result of a function or column.
func resultValue(tls *libc.TLS, result uintptr, value Value) int32 {
	switch v := value.(type) {
	case nil:
		lib.Xsqlite3_result_null(tls, result)
	case int64:
		lib.Xsqlite3_result_int64(tls, result, v)
	case bool:
		lib.Xsqlite3_result_int(tls, result, map[bool]int32{true: 1}[v])
	case float64:
		lib.Xsqlite3_result_double(tls, result, v)
	case string:
		return resultBytes(tls, result, unsafe.StringData(v), len(v), lib.Xsqlite3_result_text)
	case []byte:
		return resultBytes(tls, result, unsafe.SliceData(v), len(v), lib.Xsqlite3_result_blob)
	default:
		return lib.SQLITE_INTERNAL
	}
	return lib.SQLITE_OK
}

func resultBytes(tls *libc.TLS, result uintptr, data *byte, size int, give func(*libc.TLS, uintptr, uintptr, int32, uintptr)) int32 {
	memory := lib.Xsqlite3_malloc64(tls, uint64(size+1))
	if memory == 0 {
		return lib.SQLITE_NOMEM
	}
	copy(libc.GoBytes(memory, size+1), unsafe.Slice(data, size))
	give(tls, result, memory, int32(size), cptr.OfFunc(lib.Xsqlite3_free))
	return lib.SQLITE_OK
}

// librarySize returns the length of a sqlite3_value that is text or a BLOB, and otherwise 0.
func librarySize(tls *libc.TLS, pointer uintptr) int64 {
	if kind := lib.Xsqlite3_value_type(tls, pointer); kind != lib.SQLITE_TEXT && kind != lib.SQLITE_BLOB {
		return 0
	}
	return int64(lib.Xsqlite3_value_bytes(tls, pointer))
}

// libraryValue returns a copy of a sqlite3_value.
func libraryValue(tls *libc.TLS, pointer uintptr) Value {
	octets := func(p uintptr) []byte {
		if n := int(lib.Xsqlite3_value_bytes(tls, pointer)); p != 0 && n > 0 {
			return libc.GoBytes(p, n)
		}
		return nil
	}
	switch lib.Xsqlite3_value_type(tls, pointer) {
	case lib.SQLITE_INTEGER:
		return int64(lib.Xsqlite3_value_int64(tls, pointer))
	case lib.SQLITE_FLOAT:
		return lib.Xsqlite3_value_double(tls, pointer)
	case lib.SQLITE_TEXT:
		return string(octets(lib.Xsqlite3_value_text(tls, pointer)))
	case lib.SQLITE_BLOB:
		return append([]byte{}, octets(lib.Xsqlite3_value_blob(tls, pointer))...)
	default:
		return nil
	}
}
