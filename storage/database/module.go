package database

import (
	"cmp"
	"strings"
	"unsafe"

	"trivet/internal/base/unicode15"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/internal/storage/sqliteos"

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
	// scan is the address of the value that id keeps alive. It saves three lookups for each row.
	scan uintptr
}

// The modules of tables that are created, and of those that are named after their module.
var declaredModule, eponymousModule = newModule(cptr.OfFunc(createTable)), newModule(0)

// newModule allocates a module, which is never freed.
func newModule(create uintptr) uintptr {
	pointer := libc.Xcalloc(libc.NewTLS(), 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_module{})))
	module := cptr.At[lib.Tsqlite3_module](pointer)
	module.FiVersion = 1
	module.FxCreate = create
	module.FxConnect = cptr.OfFunc(connectTable)
	module.FxDisconnect = cptr.OfFunc(disconnectTable)
	module.FxDestroy = cptr.OfFunc(disconnectTable)
	module.FxBestIndex = cptr.OfFunc(bestIndex)
	module.FxOpen = cptr.OfFunc(openScan)
	module.FxClose = cptr.OfFunc(closeScan)
	module.FxFilter = cptr.OfFunc(filterScan)
	module.FxNext = cptr.OfFunc(nextOfScan)
	module.FxEof = cptr.OfFunc(endOfScan)
	module.FxColumn = cptr.OfFunc(columnOfScan)
	module.FxRowid = cptr.OfFunc(rowidOfScan)
	module.FxFindFunction = cptr.OfFunc(findFunction)
	return pointer
}

// setModule registers a module for the handle of a [tableSet]. Module 0 removes the name.
func (c *conn) setModule(name string, module, set uintptr) error {
	text := c.tls.Alloc(len(name) + 1)
	defer c.tls.Free(len(name) + 1)

	copy(libc.GoBytes(text, len(name)+1), name+"\x00")
	if rc := lib.Xsqlite3_create_module_v2(c.tls, c.db, text, module, set, 0); rc != lib.SQLITE_OK {
		return c.failure(rc)
	}
	return nil
}

// createTable must differ from connectTable, or SQLite would treat the module as an eponymous
// table.
func createTable(tls *libc.TLS, db, aux uintptr, argc int32, argv, into, message uintptr) int32 {
	return connectTable(tls, db, aux, argc, argv, into, message)
}

// connectTable is SQLite's xConnect callback. aux is the handle of a [tableSet], and argv[2]
// names the table.
func connectTable(tls *libc.TLS, db, aux uintptr, argc int32, argv, into, _ uintptr) int32 {
	set := tableSets.Of(aux)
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
	if rc := lib.Xsqlite3_vtab_config(tls, db, s.trust, 0); rc != lib.SQLITE_OK {
		return rc
	}

	pointer := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(tableHead{})))
	if pointer == 0 {
		return lib.SQLITE_NOMEM
	}

	cptr.At[tableHead](pointer).id = connectedTables.Add(&connectedTable{set: s, table: t})
	*cptr.At[uintptr](into) = pointer
	return lib.SQLITE_OK
}

func disconnectTable(tls *libc.TLS, pointer uintptr) int32 {
	connectedTables.Drop(cptr.At[tableHead](pointer).id)
	libc.Xfree(tls, pointer)
	return lib.SQLITE_OK
}

// tableOps are the comparisons that are passed to a table.
var tableOps = map[uint8]Op{lib.SQLITE_INDEX_CONSTRAINT_EQ: OpEqual, lib.SQLITE_INDEX_CONSTRAINT_LT: OpLess, lib.SQLITE_INDEX_CONSTRAINT_LE: OpAtMost,
	lib.SQLITE_INDEX_CONSTRAINT_GT: OpGreater, lib.SQLITE_INDEX_CONSTRAINT_GE: OpAtLeast,
	lib.SQLITE_INDEX_CONSTRAINT_LIKE: OpLike, lib.SQLITE_INDEX_CONSTRAINT_FUNCTION: OpLike, lib.SQLITE_INDEX_CONSTRAINT_GLOB: OpGlob}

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
	hashCost         = 100 // of one lookup; see [Table.Hashes]
)

// bestIndex selects the constraints that are passed to the table, and estimates the cost.
//
// Bytewise comparisons on key columns are passed to the table, and SQLite checks the rows again. With
// [Table.Hashes], the planner is told that an equality with another table is a cheap lookup. It would
// otherwise put mail outermost, and might pair each message with each open order.
func bestIndex(tls *libc.TLS, pointer, infoPointer uintptr) int32 {
	t := connectedTables.Of(cptr.At[tableHead](pointer).id)
	info := cptr.At[lib.Tsqlite3_index_info](infoPointer)
	q := TableQuery{used: info.FcolUsed}
	rows, unkeyed := tableSize, 1.0
	missing := 0
	joins := 0.0

	for i, c := range t.table.Columns {
		if c.Argument {
			missing++
		} else if c.LowerOf != nil && q.Needs(i) {
			q.used |= 1 << *c.LowerOf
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
		if column.Several && op == OpEqual && !sqliteos.Joins(infoPointer, c) {
			op = OpHas
		}
		if c.Fusable == 0 && op == OpHas {
			return lib.SQLITE_CONSTRAINT // SQLite also asks for a plan without IN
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
		case op == OpEqual, op == OpHas, op == OpIn:
			rows *= column.Key
		default:
			rows *= rangeKeeps
		}

		q.Constraints = append(q.Constraints, Constraint{Column: int(c.FiColumn), Op: op})
		if column.LowerOf != nil {
			q.Constraints[len(q.Constraints)-1] = Constraint{Column: *column.LowerOf, Op: OpEqualFold}
		}
		if (op == OpEqual || op == OpEqualFold) && sqliteos.Joins(infoPointer, c) {
			joins++
		}

		cptr.At[lib.Tsqlite3_index_constraint_usage](info.FaConstraintUsage + uintptr(i)*unsafe.Sizeof(lib.Tsqlite3_index_constraint_usage{})).FargvIndex = int32(len(q.Constraints))
	}

	if missing > 0 {
		rows = 0 // without its arguments the table is empty
	}

	if t.table.Hashes && rows > hashCost && joins > 0 {
		rows, unkeyed = hashCost/joins, unkeyedKeeps
	} else if t.table.Hashes && rows > hashCost { // if it seemed small, SQLite would risk a product
		rows, unkeyed = tableSize, 1
	}

	if sorts(tls, infoPointer, t.table, q) {
		info.FidxNum = sortedPlan
		info.ForderByConsumed = 1
	}

	text := q.text()
	copied := lib.Xsqlite3_malloc(tls, int32(len(text)+1))
	if copied == 0 {
		return lib.SQLITE_NOMEM
	}

	copy(libc.GoBytes(copied, len(text)+1), text+"\x00")
	info.FidxStr = copied
	info.FneedToFreeIdxStr = 1
	info.FestimatedRows = lib.Tsqlite3_int64(max(rows*unkeyed, 1))

	if unkeyed < 1 && t.table.Large {
		rows *= unkeyedCostLarge
	} else if unkeyed < 1 {
		rows *= unkeyedCost
	}

	info.FestimatedCost = max(rows, 1)
	return lib.SQLITE_OK
}

// sortedPlan is the idxNum of a scan with [TableQuery].Sorted.
const sortedPlan = 1

// sorts reports whether the table can return its rows in the order that SQLite asks for. Joins are
// left out, because they may need the same row ids from an unsorted scan.
func sorts(tls *libc.TLS, infoPointer uintptr, t *Table, q TableQuery) bool {
	const groupBy = 1 // greater values of sqlite3_vtab_distinct stand for DISTINCT, which needs no sort
	info := cptr.At[lib.Tsqlite3_index_info](infoPointer)
	if info.FnOrderBy != 1 || len(q.Constraints) > 0 || lib.Xsqlite3_vtab_distinct(tls, infoPointer) > groupBy {
		return false
	}

	by := cptr.At[lib.Tsqlite3_index_orderby](info.FaOrderBy)
	return by.Fdesc == 0 && by.FiColumn >= 0 && t.Columns[by.FiColumn].Sortable &&
		q.used == 1<<by.FiColumn && sqliteos.Alone(infoPointer)
}

// passedAs returns the operator with which a column is told of the usable constraint i, if it is.
// If that is [OpIn], it also asks SQLite to pass all values at once.
func passedAs(tls *libc.TLS, info uintptr, i int32, column TableColumn, op Op) (Op, bool) {
	collation := "BINARY" // which compares as Go does
	if name := lib.Xsqlite3_vtab_collation(tls, info, i); name != 0 {
		collation = strings.ToUpper(libc.GoString(name))
	}

	if column.Caseless && op == OpEqual && (collation == "NOCASE" || strings.EqualFold(collation, mailview.AddressCollation)) {
		collation = "BINARY" // both sides are in lower case
	}

	switch {
	case op == OpHas && lib.Xsqlite3_vtab_in(tls, info, i, 1) != 0:
		return OpIn, true
	case op == OpHas:
		return op, true
	case op == OpLike || op == OpGlob:
		return op, column.Searchable
	case column.Key > 0 || column.Argument:
		return op, collation == "BINARY"
	case op != OpEqual:
		return op, false
	case lib.Xsqlite3_vtab_in(tls, info, i, -1) != 0: // not a scan for each value
		whole := column.Searchable && collation == "BINARY"
		return OpIn, whole && lib.Xsqlite3_vtab_in(tls, info, i, 1) != 0
	case collation == "NOCASE", strings.EqualFold(collation, mailview.AddressCollation):
		return OpEqualFold, true
	}
	return op, collation == "BINARY"
}

// openScan is SQLite's xOpen callback. It pins the new scan, because the cursor holds its address.
func openScan(tls *libc.TLS, table, into uintptr) int32 {
	pointer := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(cursorHead{})))
	if pointer == 0 {
		return lib.SQLITE_NOMEM
	}

	s := &scan{at: connectedTables.Of(cptr.At[tableHead](table).id)}
	s.pinner.Pin(s)
	head := cptr.At[cursorHead](pointer)
	head.id = scans.Add(s)
	head.scan = uintptr(unsafe.Pointer(s))
	*cptr.At[uintptr](into) = pointer
	return lib.SQLITE_OK
}

func closeScan(tls *libc.TLS, cursor uintptr) int32 {
	scanOf(cursor).pinner.Unpin()
	scans.Drop(cptr.At[cursorHead](cursor).id)
	libc.Xfree(tls, cursor)
	return lib.SQLITE_OK
}

func scanOf(cursor uintptr) *scan { return cptr.At[scan](cptr.At[cursorHead](cursor).scan) }

// filterScan is SQLite's xFilter callback. It adds the values to the query that [bestIndex] has encoded,
// and moves to the first row. A table that lacks an argument is empty.
func filterScan(tls *libc.TLS, cursor uintptr, plan int32, text uintptr, argc int32, argv uintptr) int32 {
	s := scanOf(cursor)
	q := queryOf(libc.GoString(text))
	q.Sorted = plan == sortedPlan

	for i := range min(len(q.Constraints), int(argc)) {
		c, value := &q.Constraints[i], *cptr.At[uintptr](argv + uintptr(i)*unsafe.Sizeof(argv))
		if c.Op != OpIn {
			c.Value = cvalue.Copy(tls, value)
			if s.at.table.Columns[c.Column].Caseless && c.Op == OpEqual {
				c.Value = inLowerCase(c.Value)
			}
			continue
		}

		var rc int32
		if c.Value, rc = cvalue.CopyList(tls, value); rc != lib.SQLITE_DONE {
			return rc
		}
	}

	s.rows = nil
	s.end = true
	s.row = 0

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

// rowidOfScan is SQLite's xRowid callback. Rows without a RowID method are numbered within their scan.
func rowidOfScan(_ *libc.TLS, cursor, into uintptr) int32 {
	s := scanOf(cursor)
	*cptr.At[int64](into) = s.row
	if identified, ok := s.rows.(interface{ RowID() int64 }); ok {
		*cptr.At[int64](into) = identified.RowID()
	}
	return lib.SQLITE_OK
}

// columnOfScan is SQLite's xColumn callback. It computes a column with [TableColumn.LowerOf] from its
// source.
func columnOfScan(tls *libc.TLS, cursor, result uintptr, column int32) int32 {
	s := scanOf(cursor)
	source := s.at.table.Columns[column].LowerOf
	value, err := s.rows.Value(*cmp.Or(source, new(int(column))))
	if err != nil {
		return s.at.set.failed(err)
	}
	if source != nil || s.at.table.Columns[column].Lowered {
		value = inLowerCase(value)
	}
	return cvalue.SetResult(tls, result, value)
}

func inLowerCase(value Value) Value {
	if text, ok := value.(string); ok {
		if lower := unicode15.Lower(text); lower != text {
			return lower
		}
	}
	return value
}
