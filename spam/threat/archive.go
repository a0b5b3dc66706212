package threat

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"time"
	"unicode/utf16"
)

// Limits of scanning archives. They apply to a message as a whole.
const (
	// MaxContainer is the number of bytes examined of an archive or compound file.
	MaxContainer = 16 << 20
	// MaxEntries is the number of archive entries examined.
	MaxEntries = 1000
	// MaxNesting is the depth to which nested archives are opened.
	MaxNesting = 3
	// MaxInflated is the number of bytes decompressed.
	MaxInflated = 32 << 20
	// MaxTime is the time spent on a message's archives.
	MaxTime = 2 * time.Second
	// maxListed is the number of entries above which an archive's directory is not parsed, to limit
	// memory.
	maxListed = 10 * MaxEntries
	// bombRatio is the declared compression ratio above which an archive counts as a bomb.
	bombRatio = 1000
	bombSize  = 100 << 20 // an archive that unpacks to less is never a bomb
	// maxSectors limits the sectors read of a compound file's directory.
	maxSectors = 1024
)

// listed examines an archive entry: its content if given, or else only its name. It returns false
// once the entry limit is reached.
func (x *examination) listed(path string, content []byte, depth int) bool {
	if x.entries--; x.entries < 0 {
		return false
	}
	if content != nil {
		x.file(baseName(path), bytes.NewReader(content), depth+1)
		return true
	}
	x.name(baseName(path))
	return true
}

// zip examines a ZIP archive, which includes Office documents.
func (x *examination) zip(name string, data []byte, depth int) {
	var r *zip.Reader
	err := zip.ErrFormat
	if bytes.Count(data, []byte("PK\x01\x02")) <= maxListed {
		r, err = zip.NewReader(bytes.NewReader(data), int64(len(data)))
	}
	if err != nil { // damaged, truncated or too many entries: fall back to the local headers
		x.localNames(data)
		return
	}
	unpacked := uint64(0)
	for _, f := range r.File {
		if x.entries--; x.entries < 0 {
			return
		}
		unpacked += min(f.UncompressedSize64, 1<<40)
		if f.Flags&1 != 0 { // encrypted (APPNOTE.TXT section 4.4.4)
			x.add(encrypted, name)
			x.name(f.Name)
			continue
		}
		if isMacro(f.Name) {
			x.add(macro, name)
			continue
		}
		x.entry(f, depth)
	}
	if unpacked > bombSize && unpacked > bombRatio*uint64(len(data)) {
		x.add(bomb, name)
	}
}

// entry examines one file of a ZIP archive.
func (x *examination) entry(f *zip.File, depth int) {
	if strings.HasSuffix(f.Name, "/") || x.inflate <= 0 {
		x.name(f.Name)
		return
	}
	r, err := f.Open()
	if err != nil { // unsupported compression method
		x.name(f.Name)
		return
	}
	defer r.Close()
	x.file(baseName(f.Name), &inflated{x, r, 1}, depth+1)
}

// inflated reads decompressed data within the message's size and time budgets. Each byte is charged
// weight times.
type inflated struct {
	x      *examination
	r      io.Reader
	weight int64
}

// Read implements io.Reader.
func (i *inflated) Read(p []byte) (int, error) {
	if i.x.inflate <= 0 || i.x.late() {
		return 0, io.EOF
	}
	n, err := i.r.Read(p[:min(int64(len(p)), i.x.inflate)])
	i.x.inflate -= int64(n) * i.weight
	return n, err
}

func baseName(path string) string {
	return path[strings.LastIndexAny(path, `/\`)+1:]
}

// isMacro reports whether a file name inside an office document indicates macros.
func isMacro(name string) bool {
	name = strings.ToLower(name)
	return baseName(name) == "vbaproject.bin" || strings.HasPrefix(name, "xl/macrosheets/") || strings.HasPrefix(name, "basic/script") // LibreOffice: Basic/
}

// localNames examines the names in a ZIP archive's local file headers (APPNOTE.TXT section 4.3.7).
func (x *examination) localNames(data []byte) {
	for {
		at := bytes.Index(data, []byte("PK\x03\x04"))
		if at < 0 || len(data)-at < 30 {
			return
		}
		if x.entries--; x.entries < 0 {
			return
		}
		h := data[at:]
		length := int(binary.LittleEndian.Uint16(h[26:]))
		if 30+length > len(h) {
			return
		}
		name := string(h[30 : 30+length])
		if binary.LittleEndian.Uint16(h[6:])&1 != 0 {
			x.add(encrypted, name)
		}
		if isMacro(name) {
			x.add(macro, name)
		}
		x.name(baseName(name))
		data = h[30+length:]
	}
}

// compound examines an OLE compound file ([MS-CFB]) for macros, encryption and installers.
func (x *examination) compound(name string, data []byte) {
	for entry := range directory(data) {
		switch strings.ToUpper(entry.name) {
		case "_VBA_PROJECT", "_VBA_PROJECT_CUR", "VBA":
			x.add(macro, name)
		case "ENCRYPTEDPACKAGE":
			x.add(encrypted, name)
		case "ROOT ENTRY":
			if entry.class == installerClass {
				x.add(executable, name)
				if harmlessExtensions[extension(name)] {
					x.add(disguised, name)
				}
			}
		}
	}
}

// installerClass is the CLSID of Windows Installer, {000C1084-0000-0000-C000-000000000046}, as it is stored.
var installerClass = [16]byte{0x84, 0x10, 0x0c, 0, 0, 0, 0, 0, 0xc0, 0, 0, 0, 0, 0, 0, 0x46}

// compoundEntry is an entry of a compound file's directory.
type compoundEntry struct {
	name  string
	class [16]byte
}

// directory iterates over the directory of a compound file, stopping at any damage.
func directory(data []byte) func(yield func(compoundEntry) bool) {
	return func(yield func(compoundEntry) bool) {
		if len(data) < 512 {
			return
		}
		shift := binary.LittleEndian.Uint16(data[30:]) // [MS-CFB] section 2.2
		if shift != 9 && shift != 12 {
			return
		}
		size := 1 << shift
		sector := func(n uint32) []byte {
			at := (int64(n) + 1) << shift
			if at+int64(size) > int64(len(data)) {
				return nil
			}
			return data[at : at+int64(size)]
		}
		next := binary.LittleEndian.Uint32(data[48:])
		for range maxSectors {
			s := sector(next)
			if s == nil {
				return
			}
			for ; len(s) >= 128; s = s[128:] {
				if e, ok := readEntry(s[:128]); ok && !yield(e) {
					return
				}
			}
			next = following(data, sector, next, size)
		}
	}
}

// endOfChain is a special sector number that ends a chain, as do all greater values.
const endOfChain = 0xfffffffa

// following returns the sector after n in its chain. It uses only the allocation table sectors
// listed in the header, which cover 6.8 MiB with 512-byte sectors.
func following(data []byte, sector func(uint32) []byte, n uint32, size int) uint32 {
	perSector := uint32(size / 4)
	index := n / perSector
	if index >= 109 {
		return endOfChain
	}
	table := sector(binary.LittleEndian.Uint32(data[76+4*index:]))
	if table == nil {
		return endOfChain
	}
	return binary.LittleEndian.Uint32(table[4*(n%perSector):])
}

// readEntry parses a directory entry ([MS-CFB] section 2.6.1).
func readEntry(b []byte) (e compoundEntry, ok bool) {
	length := int(binary.LittleEndian.Uint16(b[64:]))
	if b[66] == 0 || length < 2 || length > 64 {
		return e, false
	}
	units := make([]uint16, 0, 32)
	for i := 0; i+1 < length-1; i += 2 {
		units = append(units, binary.LittleEndian.Uint16(b[i:]))
	}
	e.name = string(utf16.Decode(units))
	copy(e.class[:], b[80:96])
	return e, true
}
