package sqliteos

import (
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/cptr"
)

// WriteBackStep is how many bytes of the state are flushed at a time, and so the most that the
// log's fsync waits for.
const WriteBackStep = 256 << 10

// checkpointWrite flushes the pages of a checkpoint as they are written. SQLite itself syncs only
// in the round that reaches the end of the WAL, for which writers wait.
func checkpointWrite(tls *libc.TLS, file, from uintptr, size int32, offset int64) int32 {
	w := walOf(file)
	rc := cptr.Func[transfer](w.main.standard().FxWrite)(tls, file, from, size, offset)
	if w.copied += int64(size); rc != lib.SQLITE_OK || w.copied < WriteBackStep {
		return rc
	}
	w.copied = 0
	if WriteBack(int(cptr.At[lib.TunixFile](file).Fh), 0, 0) != nil {
		return lib.SQLITE_IOERR_FSYNC
	}
	return lib.SQLITE_OK
}
