package threat

import (
	"bytes"
	"encoding/binary"
)

// fileKind is a file type, as detected from content.
type fileKind uint8

const (
	kindOther fileKind = iota
	kindExecutable
	kindScript
	kindShortcut
	kindDiskImage
	kindZIP
	kindGZIP
	kindBZIP2
	kindXZ
	kindZSTD
	kindTAR
	kindRAR4 // up to RAR 4
	kindRAR5
	kindSevenZip
	kindCabinet
	kindOldArchive
	kindNotebook // OneNote
	kindCompound // OLE: Office documents before 2007, and installers
	kindHTML
	kindMessage
)

// kindsByName maps extensions to the types that need not start with a signature. A ZIP archive's
// directory is at its end.
var kindsByName = map[string]fileKind{"eml": kindMessage, "zip": kindZIP}

// runs reports whether opening a file of this kind can execute code.
func (k fileKind) runs() bool {
	return k == kindExecutable || k == kindScript || k == kindShortcut || k == kindDiskImage
}

// magics lists the signatures at the start of files.
var magics = []struct {
	mark string
	kind fileKind
}{
	{"\x7fELF", kindExecutable},
	{"\xfe\xed\xfa\xce", kindExecutable}, {"\xfe\xed\xfa\xcf", kindExecutable}, // Mach-O
	{"\xce\xfa\xed\xfe", kindExecutable}, {"\xcf\xfa\xed\xfe", kindExecutable},
	{"\xca\xfe\xba\xbe", kindExecutable}, // a universal Mach-O binary, or a Java class
	{"\x4c\x00\x00\x00\x01\x14\x02\x00", kindShortcut},
	{"#!", kindScript},
	{"#@~^", kindScript},         // encoded by Microsoft's script encoder
	{"ITSF\x03\x00", kindScript}, // compiled HTML help, which can contain scripts
	{"vhdxfile", kindDiskImage},  // Hyper-V's VHDX
	{"conectix", kindDiskImage},  // the older VHD
	{"PK\x03\x04", kindZIP},      // also Office files since 2007
	{"PK\x05\x06", kindZIP},      // an empty ZIP file
	{"\x1f\x8b\x08", kindGZIP},
	{"\xfd7zXZ\x00", kindXZ},
	{"\x28\xb5\x2f\xfd", kindZSTD},
	{markRAR4, kindRAR4},
	{markRAR5, kindRAR5},
	{"7z\xbc\xaf\x27\x1c", kindSevenZip},
	{"MSCF\x00\x00\x00\x00", kindCabinet},
	{"MSWIM\x00\x00\x00", kindDiskImage},
	{"\xe4\x52\x5c\x7b\x8c\xd8\xa7\x4d\xae\xb1\x53\x78\xd0\x29\x96\xd3", kindNotebook},
	{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", kindCompound},
}

// Signatures of RAR archives.
const (
	markRAR4 = "Rar!\x1a\x07\x00"
	markRAR5 = "Rar!\x1a\x07\x01\x00"
)

// inside lists the signatures at other offsets.
var inside = []struct {
	at   int
	mark string
	kind fileKind
}{
	{4, "1AY&SY", kindBZIP2}, // after "BZh" and a digit
	{7, "**ACE**", kindOldArchive},
	{2, "-lh", kindOldArchive},  // LHA
	{54, "FAT1", kindDiskImage}, // FAT12 and FAT16
	{82, "FAT32   ", kindDiskImage},
	{3, "NTFS    ", kindDiskImage},
	{3, "EXFAT   ", kindDiskImage},
}

// volumeOffset is the offset of a disk image's first volume descriptor (ECMA-119 section 6.2.1).
const volumeOffset = 32 << 10

// sniff detects a file's type from its first bytes.
func sniff(head []byte) fileKind {
	for _, m := range magics {
		if bytes.HasPrefix(head, []byte(m.mark)) {
			return m.kind
		}
	}
	for _, m := range inside {
		if len(head) > m.at && bytes.HasPrefix(head[m.at:], []byte(m.mark)) {
			return m.kind
		}
	}
	if bytes.HasPrefix(head, []byte("MZ")) && isWindowsProgram(head) {
		return kindExecutable
	}
	if len(head) > 10 && bytes.HasPrefix(head, []byte("\x60\xea")) && head[3] < 11 && head[10] == 2 { // ARJ's first header, of at most 2,600 bytes
		return kindOldArchive
	}
	if isTar(head) {
		return kindTAR
	}
	if len(head) > volumeOffset+6 {
		switch string(head[volumeOffset+1 : volumeOffset+6]) {
		case "CD001", "BEA01", "NSR02", "NSR03":
			return kindDiskImage
		}
	}
	text := bytes.ToLower(bytes.TrimLeft(head[:min(len(head), 1024)], "\xef\xbb\xbf \t\r\n"))
	switch {
	case bytes.Contains(text, []byte("<hta:application")), bytes.HasPrefix(text, []byte("windows registry editor")):
		return kindScript
	case bytes.HasPrefix(text, []byte("<!doctype html")), bytes.HasPrefix(text, []byte("<html")), bytes.HasPrefix(text, []byte("<script")),
		bytes.HasPrefix(text, []byte("<svg")), bytes.HasPrefix(text, []byte("<?xml")) && bytes.Contains(text, []byte("<svg")):
		return kindHTML
	}
	return kindOther
}

// isWindowsProgram reports whether a file that starts with "MZ" has a Windows header or, like a DOS
// program, a plausible relocation table. Text that starts with "MZ" has neither.
func isWindowsProgram(head []byte) bool {
	if len(head) < 0x40 {
		return false
	}
	at := int64(binary.LittleEndian.Uint32(head[0x3c:]))
	if at+2 <= int64(len(head)) {
		switch string(head[at : at+2]) {
		case "PE", "NE", "LE", "LX":
			return true
		}
	}
	relocations, paragraphs := binary.LittleEndian.Uint16(head[0x18:]), binary.LittleEndian.Uint16(head[0x08:])
	return relocations >= 0x1c && relocations < 0x200 && paragraphs >= 2 && paragraphs < 0x100
}
