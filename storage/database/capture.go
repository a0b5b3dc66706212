package database

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/gin"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/internal/storage/pages"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// RowChange describes a changed row for the change feed.
type RowChange = pages.RowChange

// MaxCaptured limits the compressed size of one transaction's row changes, in bytes.
const MaxCaptured = 256 << 10

// maxCapturing limits their size before compression.
const maxCapturing = 8 << 20

// capture starts recording changed rows. SQLite's session extension records the net effect, without
// changes that were rolled back.
func (w *workspace) capture() error {
	w.endCapture()
	name, err := libc.CString("main")
	if err != nil {
		return err
	}
	defer libc.Xfree(w.tls, name)

	pointers := libc.Xcalloc(w.tls, 1, 8)
	defer libc.Xfree(w.tls, pointers)
	defer w.installHook()

	lib.Xsqlite3_preupdate_hook(w.tls, w.db, 0, 0) // the extension takes any hook for its own
	if rc := lib.Xsqlite3session_create(w.tls, w.db, name, pointers); rc != lib.SQLITE_OK {
		return w.failure(rc)
	}

	db := cptr.At[lib.Tsqlite3](w.db)
	w.feed = db.FxPreUpdateCallback
	w.feedArg = db.FpPreUpdateArg
	w.session = *cptr.At[uintptr](pointers)
	*cptr.At[int32](pointers) = 1

	if rc := lib.Xsqlite3session_object_config(w.tls, w.session, lib.SQLITE_SESSION_OBJCONFIG_ROWID, pointers); rc != lib.SQLITE_OK {
		return w.failure(rc)
	}

	lib.Xsqlite3session_table_filter(w.tls, w.session, cptr.OfFunc(capturesTable), 0)
	if rc := lib.Xsqlite3session_attach(w.tls, w.session, 0); rc != lib.SQLITE_OK {
		return w.failure(rc)
	}
	return nil
}

// capturesTable leaves out the entries of GIN indexes, which would exhaust [maxCapturing].
func capturesTable(_ *libc.TLS, _, name uintptr) int32 {
	return libc.Bool32(!gin.Owns(libc.GoString(name)))
}

// limitCapture stops recording before the changed rows fill the heap.
func (w *workspace) limitCapture() {
	if w.session != 0 && lib.Xsqlite3session_memory_used(w.tls, w.session) > maxHeap/4 {
		lib.Xsqlite3session_enable(w.tls, w.session, 0)
	}
}

func (w *workspace) endCapture() {
	if w.session != 0 {
		lib.Xsqlite3_preupdate_hook(w.tls, w.db, w.feed, w.feedArg)
		lib.Xsqlite3session_delete(w.tls, w.session)
		w.session = 0
		w.feed = 0
		w.feedArg = 0
		w.installHook()
	}
}

// captured returns the transaction's changed rows, or nil if capturing is off or there are too
// many.
func (w *workspace) captured() ([]RowChange, error) {
	if w.session == 0 {
		return nil, nil
	}

	w.authorizer.internal = true
	defer func() { w.authorizer.internal = false }()
	defer w.endCapture()

	if lib.Xsqlite3session_enable(w.tls, w.session, -1) == 0 {
		return nil, nil
	}

	w.heap.refused = nil
	out := libc.Xcalloc(w.tls, 2, 8)
	defer libc.Xfree(w.tls, out)

	if rc := lib.Xsqlite3session_changeset(w.tls, w.session, out, out+8); rc == lib.SQLITE_NOMEM {
		return nil, nil
	} else if rc != lib.SQLITE_OK {
		return nil, w.failure(rc)
	}

	size, data := *cptr.At[int32](out), *cptr.At[uintptr](out + 8)
	defer lib.Xsqlite3_free(w.tls, data)

	if size == 0 || size > maxCapturing {
		return nil, nil
	}

	changes, err := w.rowsOf(size, data)
	if err != nil || w.heap.refused != nil {
		return nil, err
	}
	return changes, nil
}

// packChanges returns changed rows as zstd-compressed JSON, or nil if they are nil or too many.
func packChanges(changes []RowChange) ([]byte, error) {
	if changes == nil {
		return nil, nil
	}

	plain, err := json.Marshal(changes)
	if err != nil {
		return nil, err
	}

	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return nil, err
	}

	packed := encoder.EncodeAll(plain, nil)
	if len(packed) > MaxCaptured {
		return nil, nil
	}
	return packed, nil
}

// capturedTable holds the column names of a table in a changeset.
type capturedTable struct {
	columns []string              // nil if the table is omitted from the feed
	hidden  bool                  // its changes are no reason to read the database again
	types   map[string]types.Type // by column; nil unless the dialect is postgresql
}

// rowsOf reads a changeset.
func (w *workspace) rowsOf(size int32, data uintptr) (changes []RowChange, err error) {
	p := libc.Xcalloc(w.tls, 4, 8)
	defer libc.Xfree(w.tls, p)

	if rc := lib.Xsqlite3changeset_start(w.tls, p, size, data); rc != lib.SQLITE_OK {
		return nil, w.failure(rc)
	}

	walk := *cptr.At[uintptr](p)
	defer lib.Xsqlite3changeset_finalize(w.tls, walk)

	tables := map[string]capturedTable{}
	for lib.Xsqlite3changeset_next(w.tls, walk) == lib.SQLITE_ROW {
		if rc := lib.Xsqlite3changeset_op(w.tls, walk, p+8, p+16, p+24, 0); rc != lib.SQLITE_OK {
			return nil, w.failure(rc)
		}

		name, width, op := libc.GoString(*cptr.At[uintptr](p + 8)), int(*cptr.At[int32](p + 16)), *cptr.At[int32](p + 24)
		t, known := tables[name]
		if !known {
			if t, err = w.capturedTable(name, width); err != nil {
				return nil, err
			}
			tables[name] = t
		}

		if t.columns == nil {
			if t.hidden && changes == nil {
				changes = []RowChange{}
			}
			continue
		}

		c := RowChange{Table: namespace.Label(name)}
		if op != lib.SQLITE_DELETE {
			c.Row = w.side(walk, t, p+8, lib.Xsqlite3changeset_new)
		}
		if op != lib.SQLITE_INSERT {
			c.Old = w.side(walk, t, p+8, lib.Xsqlite3changeset_old)
		}

		c.Op = map[int32]string{lib.SQLITE_INSERT: "insert", lib.SQLITE_UPDATE: "update", lib.SQLITE_DELETE: "delete"}[op]
		changes = append(changes, c)
	}
	return changes, nil
}

// capturedTable looks up a table's column names. Shadow tables of virtual tables are omitted.
func (w *workspace) capturedTable(name string, width int) (t capturedTable, err error) {
	if strings.HasPrefix(name, "trivet_") && w.locksRows() || isTemporary(name) {
		return capturedTable{hidden: true}, nil
	}

	shadow := false
	if _, err := w.row("SELECT type = 'shadow' FROM pragma_table_list WHERE schema = 'main' AND name = ?", func(st *stmt) { shadow = st.int(0) != 0 }, name); err != nil || shadow || strings.HasPrefix(name, "sqlite_") {
		return t, err
	}

	var names string
	if _, err := w.row("SELECT json_group_array(name) FROM (SELECT name FROM pragma_table_xinfo(?) WHERE hidden = 0 ORDER BY cid)", func(st *stmt) { names = st.text(0) }, name); err != nil {
		return t, err
	}
	if err := json.Unmarshal([]byte(names), &t.columns); err != nil {
		return t, err
	}

	if len(t.columns) == width-1 { // the table has no primary key, so the changeset adds the rowid
		t.columns = append([]string{"_rowid_"}, t.columns...)
	}

	for len(t.columns) < width {
		t.columns = append(t.columns, "column"+strconv.Itoa(len(t.columns)+1))
	}

	t.columns = t.columns[:width]
	t.types, err = w.columnTypes(name)
	return t, err
}

// side reads the old or the new values that a change contains.
func (w *workspace) side(walk uintptr, t capturedTable, p uintptr, get func(*libc.TLS, uintptr, int32, uintptr) int32) map[string]any {
	values := map[string]any{}
	for i, name := range t.columns {
		if strings.HasPrefix(name, schema.DroppedPrefix) {
			continue
		}
		*cptr.At[uintptr](p) = 0
		if get(w.tls, walk, int32(i), p) == lib.SQLITE_OK && *cptr.At[uintptr](p) != 0 {
			values[name] = typedJSON(cvalue.Copy(w.tls, *cptr.At[uintptr](p)), t.types[name])
		}
	}
	return values
}

// jsonOf returns a value in a form that JSON can hold; see [RowChange].
func jsonOf(v Value) any {
	switch v := v.(type) {
	case []byte:
		return map[string]string{"base64": base64.StdEncoding.EncodeToString(v)}
	case float64:
		if math.IsInf(v, 0) || math.IsNaN(v) {
			return strconv.FormatFloat(v, 'g', -1, 64)
		}
	case string:
		return strings.ToValidUTF8(v, "\ufffd")
	}
	return v
}

// UnpackChanges decompresses the JSON of a transaction's row changes.
func UnpackChanges(packed []byte) ([]byte, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(8*maxCapturing))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(packed, nil)
}
