package sqliteos

import (
	"iter"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/cptr"
)

// Index is an index in the schema that a connection has loaded.
type Index struct{ *lib.TIndex }

// Name returns the index's name.
func (x Index) Name() string { return libc.GoString(x.FzName) }

// FindTable returns a table or view of the loaded schema, or nil. It runs no SQL, so an authorizer may call it.
// name must be in the case of the definition.
func FindTable(db uintptr, name string) *lib.TTable {
	tables := &schemaOf(db).FtblHash
	p, count := tables.Ffirst, tables.Fcount
	if tables.Fht != 0 {
		bucket := unsafe.Slice(cptr.At[lib.T_ht](tables.Fht), tables.Fhtsize)[hashOf(name)%tables.Fhtsize]
		p, count = bucket.Fchain, bucket.Fcount
	}

	for range count {
		e := cptr.At[lib.THashElem](p)
		if equals(e.FpKey, name) {
			return cptr.At[lib.TTable](e.Fdata)
		}
		p = e.Fnext
	}
	return nil
}

// hashOf is SQLite's strHash.
func hashOf(name string) (h uint32) {
	for _, c := range []byte(name) {
		h = (h + uint32(c&0xdf)) * 0x9e3779b1
	}
	return h
}

// SchemaVersion returns the version of the loaded schema.
func SchemaVersion(db uintptr) int64 { return int64(schemaOf(db).Fschema_cookie) }

func schemaOf(db uintptr) *lib.TSchema {
	return cptr.At[lib.TSchema](cptr.At[lib.TDb](cptr.At[lib.Tsqlite3](db).FaDb).FpSchema)
}

// equals compares a C string without copying it.
func equals(text uintptr, s string) bool {
	for i := range len(s) {
		if c := *cptr.At[byte](text + uintptr(i)); c != s[i] || c == 0 {
			return false
		}
	}
	return *cptr.At[byte](text + uintptr(len(s))) == 0
}

// ComputedIndexes yields the indexes of a table that have an expression or a condition, or may have a virtual column.
func ComputedIndexes(t *lib.TTable) iter.Seq[Index] {
	return func(yield func(Index) bool) {
		for p := t.FpIndex; p != 0; p = cptr.At[lib.TIndex](p).FpNext {
			x := cptr.At[lib.TIndex](p)
			if t.FtabFlags&lib.TF_WithoutRowid != 0 && x.Ftnum == t.Ftnum { // the table itself, whose key computes nothing
				continue
			}
			if (x.FaColExpr != 0 || x.FpPartIdxWhere != 0 || t.FtabFlags&lib.TF_HasVirtual != 0) && !yield(Index{x}) {
				return
			}
		}
	}
}

// SetSearchable says whether the planner may choose the index. Writes maintain it either way.
func (x Index) SetSearchable(on bool) {
	const noQuery = 0x100 // Index.bNoQuery, in the bit field after onError
	setBit((*uint16)(unsafe.Add(unsafe.Pointer(&x.FonError), 2)), noQuery, !on)
}

// SetMatchable says whether the expressions of a unique index count as equal to those of a statement. The
// planner's shortcut for a unique key ignores SetSearchable. ON CONFLICT (expression) needs the match.
func (x Index) SetMatchable(on bool) {
	if x.FaColExpr == 0 || x.FonError == lib.OE_None {
		return
	}

	items := cptr.At[lib.TExprList_item](x.FaColExpr + unsafe.Sizeof(lib.TExprList{}))
	for _, item := range unsafe.Slice(items, cptr.At[lib.TExprList](x.FaColExpr).FnExpr) {
		e := cptr.At[lib.TExpr](item.FpExpr)
		for e.Fop == lib.TK_COLLATE {
			e = cptr.At[lib.TExpr](e.FpLeft)
		}
		setBit(&e.Fflags, lib.EP_Distinct, !on) // compared, but without effect outside an aggregate
	}
}

func setBit[T uint16 | uint32](flags *T, bit T, on bool) {
	*flags &^= bit
	if on {
		*flags |= bit
	}
}
