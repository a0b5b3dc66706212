package database

import (
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// overlayFS is the name of the VFS whose files are overlays. SQLite's list of VFSs is global, and
// so is the table of overlays.
const overlayFS = "trivet-overlay"

// overlays maps handles to the overlays that connections can open.
var overlays = struct {
	mu       sync.RWMutex
	register sync.Once
	next     uintptr
	open     map[uintptr]*overlay
	methods  uintptr // sqlite3_io_methods
}{open: map[uintptr]*overlay{}}

// overlayFile is the overlay VFS's sqlite3_file.
type overlayFile struct {
	methods uintptr
	handle  uintptr
}

// openOverlay opens a connection whose main database is o.
func openOverlay(o *overlay) (*conn, error) {
	overlays.register.Do(registerOverlays)
	overlays.mu.Lock()
	overlays.next++
	o.handle = overlays.next
	overlays.open[o.handle] = o
	overlays.mu.Unlock()
	c, err := openConn("/"+strconv.FormatUint(uint64(o.handle), 10), lib.SQLITE_OPEN_READWRITE, overlayFS)
	if err != nil {
		o.unregister()
	}
	return c, err
}

// unregister removes the overlay from the table, after its connection was closed.
func (o *overlay) unregister() {
	overlays.mu.Lock()
	delete(overlays.open, o.handle)
	overlays.mu.Unlock()
	o.budget.give(o.held)
	o.held = 0
}

func overlayOf(handle uintptr) *overlay {
	overlays.mu.RLock()
	defer overlays.mu.RUnlock()
	return overlays.open[handle]
}

// registerOverlays registers the overlay VFS with SQLite.
func registerOverlays() {
	tls := libc.NewTLS()
	defer tls.Close()
	overlays.methods = libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_io_methods{})))
	*at[lib.Tsqlite3_io_methods](overlays.methods) = lib.Tsqlite3_io_methods{
		FiVersion:               1, // no shared memory: no WAL
		FxClose:                 cFunction(fileClose),
		FxRead:                  cFunction(fileRead),
		FxWrite:                 cFunction(fileWrite),
		FxTruncate:              cFunction(fileTruncate),
		FxSync:                  cFunction(fileSync),
		FxFileSize:              cFunction(fileSize),
		FxLock:                  cFunction(fileLock),
		FxUnlock:                cFunction(fileLock),
		FxCheckReservedLock:     cFunction(fileReserved),
		FxFileControl:           cFunction(fileControl),
		FxSectorSize:            cFunction(fileSector),
		FxDeviceCharacteristics: cFunction(fileCharacteristics),
	}
	registerFS(overlayFS, false, func(vfs *lib.Tsqlite3_vfs) {
		vfs.FszOsFile = max(vfs.FszOsFile, int32(unsafe.Sizeof(overlayFile{})))
		vfs.FxOpen = cFunction(fsOpen)
		vfs.FxDelete = cFunction(fsDelete)
		vfs.FxAccess = cFunction(fsAccess)
		vfs.FxFullPathname = cFunction(fsFullPathname)
	})
}

var standardFS = sync.OnceValue(func() uintptr {
	tls := libc.NewTLS()
	defer tls.Close()
	return lib.Xsqlite3_vfs_find(tls, 0)
})

// registerFS registers a modified copy of SQLite's standard VFS.
func registerFS(name string, asDefault bool, change func(*lib.Tsqlite3_vfs)) {
	tls := libc.NewTLS()
	defer tls.Close()
	own := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_vfs{})))
	vfs := at[lib.Tsqlite3_vfs](own)
	*vfs = *at[lib.Tsqlite3_vfs](standardFS())
	vfs.FpNext = 0
	vfs.FzName, _ = libc.CString(name) // fails only when out of memory, when nothing can be opened anyway
	change(vfs)
	lib.Xsqlite3_vfs_register(tls, own, libc.Bool32(asDefault))
}

func standardOpen(tls *libc.TLS, name, file uintptr, flags int32, outFlags uintptr) int32 {
	open := at[lib.Tsqlite3_vfs](standardFS()).FxOpen
	f := goFunction[func(*libc.TLS, uintptr, uintptr, uintptr, int32, uintptr) int32](open)
	return f(tls, standardFS(), name, file, flags, outFlags)
}

func fsOpen(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32 {
	if flags&lib.SQLITE_OPEN_MAIN_DB == 0 { // a temporary file, such as for a large sort
		return standardOpen(tls, name, file, flags, outFlags)
	}
	f := at[overlayFile](file)
	f.methods = 0
	handle, err := strconv.ParseUint(strings.TrimPrefix(libc.GoString(name), "/"), 10, 64)
	if err != nil || overlayOf(uintptr(handle)) == nil {
		return lib.SQLITE_CANTOPEN
	}
	f.methods, f.handle = overlays.methods, uintptr(handle)
	if outFlags != 0 {
		*at[int32](outFlags) = flags
	}
	return lib.SQLITE_OK
}

func fsDelete(*libc.TLS, uintptr, uintptr, int32) int32 { return lib.SQLITE_OK }

// fsAccess reports that no journal exists.
func fsAccess(_ *libc.TLS, _, _ uintptr, _ int32, out uintptr) int32 {
	*at[int32](out) = 0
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

func fileOverlay(file uintptr) *overlay {
	return overlayOf(at[overlayFile](file).handle)
}

func fileClose(_ *libc.TLS, file uintptr) int32 {
	at[overlayFile](file).methods = 0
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
	*at[int64](out) = int64(fileOverlay(file).count) * pageSize
	return lib.SQLITE_OK
}

// fileLock does nothing, because an overlay has only one connection.
func fileLock(*libc.TLS, uintptr, int32) int32 { return lib.SQLITE_OK }

func fileReserved(_ *libc.TLS, _, out uintptr) int32 {
	*at[int32](out) = 0
	return lib.SQLITE_OK
}

func fileControl(*libc.TLS, uintptr, int32, uintptr) int32 { return lib.SQLITE_NOTFOUND }

func fileSector(*libc.TLS, uintptr) int32 { return pageSize }

func fileCharacteristics(*libc.TLS, uintptr) int32 {
	return lib.SQLITE_IOCAP_ATOMIC4K | lib.SQLITE_IOCAP_SAFE_APPEND | lib.SQLITE_IOCAP_POWERSAFE_OVERWRITE
}
