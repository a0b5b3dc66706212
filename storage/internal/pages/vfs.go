package pages

import (
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"trivet/storage/internal/cptr"
	"trivet/storage/internal/sqliteos"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// FS is the name of the VFS whose files are overlays. SQLite's list of VFSs is global, and
// so is the table of overlays.
const FS = "trivet-overlay"

// overlays maps handles to the overlays that connections can open.
var overlays = struct {
	mu       sync.RWMutex
	register sync.Once
	next     uintptr
	open     map[uintptr]*Overlay
	methods  uintptr // sqlite3_io_methods
}{open: map[uintptr]*Overlay{}}

// overlayFile is the overlay VFS's sqlite3_file.
type overlayFile struct {
	methods uintptr
	handle  uintptr
}

// Register returns the path by which one connection can open the overlay with the VFS [FS].
func (o *Overlay) Register() string {
	overlays.register.Do(registerOverlays)
	overlays.mu.Lock()
	overlays.next++
	o.handle = overlays.next
	overlays.open[o.handle] = o
	overlays.mu.Unlock()
	return "/" + strconv.FormatUint(uint64(o.handle), 10)
}

// Unregister removes the overlay from the table, after its connection was closed.
func (o *Overlay) Unregister() {
	overlays.mu.Lock()
	delete(overlays.open, o.handle)
	overlays.mu.Unlock()
	o.budget.Give(o.held)
	o.held = 0
}

func overlayOf(handle uintptr) *Overlay {
	overlays.mu.RLock()
	defer overlays.mu.RUnlock()
	return overlays.open[handle]
}

// registerOverlays registers the overlay VFS with SQLite.
func registerOverlays() {
	tls := libc.NewTLS()
	defer tls.Close()
	overlays.methods = libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_io_methods{})))
	*cptr.At[lib.Tsqlite3_io_methods](overlays.methods) = lib.Tsqlite3_io_methods{
		FiVersion:               1, // no shared memory: no WAL
		FxClose:                 cptr.OfFunc(fileClose),
		FxRead:                  cptr.OfFunc(fileRead),
		FxWrite:                 cptr.OfFunc(fileWrite),
		FxTruncate:              cptr.OfFunc(fileTruncate),
		FxSync:                  cptr.OfFunc(fileSync),
		FxFileSize:              cptr.OfFunc(fileSize),
		FxLock:                  cptr.OfFunc(fileLock),
		FxUnlock:                cptr.OfFunc(fileLock),
		FxCheckReservedLock:     cptr.OfFunc(fileReserved),
		FxFileControl:           cptr.OfFunc(fileControl),
		FxSectorSize:            cptr.OfFunc(fileSector),
		FxDeviceCharacteristics: cptr.OfFunc(fileCharacteristics),
	}
	sqliteos.RegisterFS(FS, false, func(vfs *lib.Tsqlite3_vfs) {
		vfs.FszOsFile = max(vfs.FszOsFile, int32(unsafe.Sizeof(overlayFile{})))
		vfs.FxOpen = cptr.OfFunc(fsOpen)
		vfs.FxDelete = cptr.OfFunc(fsDelete)
		vfs.FxAccess = cptr.OfFunc(fsAccess)
		vfs.FxFullPathname = cptr.OfFunc(fsFullPathname)
	})
}

func fsOpen(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32 {
	if flags&lib.SQLITE_OPEN_MAIN_DB == 0 { // a temporary file, such as for a large sort
		return sqliteos.StandardOpen(tls, name, file, flags, outFlags)
	}
	f := cptr.At[overlayFile](file)
	f.methods = 0
	handle, err := strconv.ParseUint(strings.TrimPrefix(libc.GoString(name), "/"), 10, 64)
	if err != nil || overlayOf(uintptr(handle)) == nil {
		return lib.SQLITE_CANTOPEN
	}
	f.methods, f.handle = overlays.methods, uintptr(handle)
	if outFlags != 0 {
		*cptr.At[int32](outFlags) = flags
	}
	return lib.SQLITE_OK
}

func fsDelete(*libc.TLS, uintptr, uintptr, int32) int32 { return lib.SQLITE_OK }

// fsAccess reports that no journal exists.
func fsAccess(_ *libc.TLS, _, _ uintptr, _ int32, out uintptr) int32 {
	*cptr.At[int32](out) = 0
	return lib.SQLITE_OK
}

func fsFullPathname(_ *libc.TLS, _, name uintptr, size int32, out uintptr) int32 {
	text := libc.GoString(name)
	if len(text)+1 > int(size) {
		return lib.SQLITE_CANTOPEN
	}
	room := libc.GoBytes(out, len(text)+1)
	copy(room, text)
	room[len(text)] = 0
	return lib.SQLITE_OK
}

func fileOverlay(file uintptr) *Overlay {
	return overlayOf(cptr.At[overlayFile](file).handle)
}

func fileClose(_ *libc.TLS, file uintptr) int32 {
	cptr.At[overlayFile](file).methods = 0
	return lib.SQLITE_OK
}

func fileRead(_ *libc.TLS, file, into uintptr, size int32, at int64) int32 {
	return fileOverlay(file).read(libc.GoBytes(into, int(size)), at)
}

func fileWrite(_ *libc.TLS, file, from uintptr, size int32, at int64) int32 {
	return fileOverlay(file).write(libc.GoBytes(from, int(size)), at)
}

func fileTruncate(_ *libc.TLS, file uintptr, size int64) int32 {
	fileOverlay(file).truncate(size)
	return lib.SQLITE_OK
}

func fileSync(*libc.TLS, uintptr, int32) int32 { return lib.SQLITE_OK }

func fileSize(_ *libc.TLS, file, out uintptr) int32 {
	*cptr.At[int64](out) = int64(fileOverlay(file).count) * Size
	return lib.SQLITE_OK
}

// fileLock does nothing, because an overlay has only one connection.
func fileLock(*libc.TLS, uintptr, int32) int32 { return lib.SQLITE_OK }

func fileReserved(_ *libc.TLS, _, out uintptr) int32 {
	*cptr.At[int32](out) = 0
	return lib.SQLITE_OK
}

func fileControl(*libc.TLS, uintptr, int32, uintptr) int32 { return lib.SQLITE_NOTFOUND }

func fileSector(*libc.TLS, uintptr) int32 { return Size }

func fileCharacteristics(*libc.TLS, uintptr) int32 {
	return lib.SQLITE_IOCAP_ATOMIC4K | lib.SQLITE_IOCAP_SAFE_APPEND | lib.SQLITE_IOCAP_POWERSAFE_OVERWRITE
}
