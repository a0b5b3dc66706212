package threat

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/bits"
	"unicode/utf16"

	"github.com/ulikunitz/xz/lzma"
)

// A 7z archive stores its file names in a header at the end, which is usually compressed
// (7zFormat.txt of the LZMA SDK). This file reads that header, and does not decompress the data.

const (
	// maxSevenZipHeader limits the decompressed header, in bytes.
	maxSevenZipHeader = 4 << 20
	// maxHeaderLayers limits how many times the header may be encoded.
	maxHeaderLayers = 4
	// maxCoders limits the coders of a stream, and the inputs and outputs of each.
	maxCoders = 32
)

// Properties of the header.
const (
	szEnd = iota
	szHeader
	szArchiveProperties
	szAdditionalStreams
	szMainStreams
	szFiles
	szPackInfo
	szUnpackInfo
	szSubStreams
	szSize
	szCRC
	szFolder
	szUnpackSize
	szUnpackStreams
	szEmptyStream
	szEmptyFile
	szAnti
	szNames

	szEncodedHeader = 0x17
)

// IDs of the compression and encryption methods.
const (
	methodCopy  = "\x00"
	methodLZMA  = "\x03\x01\x01"
	methodAES   = "\x06\xf1\x07\x01"
	firstStream = 32 // where the data begins
)

// sevenZip examines a 7z archive.
func (x *examination) sevenZip(name string, data []byte) {
	in := byteReader{rest: data[min(12, len(data)):]}
	offset, size := in.uint64(), in.uint64()
	in.uint32()
	if offset > uint64(len(in.rest)) || size > uint64(len(in.rest))-offset {
		return // the header lies beyond the data that was read
	}
	header := szReader{byteReader{rest: in.rest[offset:][:size]}}
	for range maxHeaderLayers + 1 {
		switch header.uint8() {
		case szHeader:
			x.sevenZipFiles(name, header)
			return
		case szEncodedHeader:
			var s szStreams
			header.streams(&s)
			if s.encrypted {
				x.add(encrypted, name)
				return
			}
			header = szReader{byteReader{rest: s.first(data)}}
		default:
			return
		}
	}
}

// sevenZipFiles examines the file names in a decoded header.
func (x *examination) sevenZipFiles(name string, in szReader) {
	kind := in.uint8()
	for ; kind == szArchiveProperties && !in.short; kind = in.uint8() {
		for in.uint8() != szEnd && !in.short {
			in.take(in.number())
		}
	}
	if kind == szAdditionalStreams {
		in.streams(new(szStreams))
		kind = in.uint8()
	}
	if kind == szMainStreams {
		var s szStreams
		in.streams(&s)
		if s.encrypted {
			x.add(encrypted, name)
		}
		kind = in.uint8()
	}
	if kind != szFiles {
		return
	}
	in.number() // number of files
	for !in.short {
		kind := in.uint8()
		property := byteReader{rest: in.take(in.number())}
		switch {
		case kind == szEnd:
			return
		case kind == szNames && property.uint8() == 0:
			x.wideNames(property.rest)
		}
	}
}

// wideNames examines a list of NUL-terminated UTF-16 names.
func (x *examination) wideNames(data []byte) {
	var units []uint16
	for ; len(data) >= 2; data = data[2:] {
		unit := binary.LittleEndian.Uint16(data)
		if unit != 0 {
			units = append(units, unit)
			continue
		}
		if !x.listed(string(utf16.Decode(units)), nil, 0) {
			return
		}
		units = units[:0]
	}
}

// szReader parses a 7z header.
type szReader struct{ byteReader }

// number reads a variable-length integer. The leading one bits of its first byte give the number of
// further bytes.
func (r *szReader) number() uint64 {
	first := r.uint8()
	more := bits.LeadingZeros8(^first)
	v := uint64(0)
	for i := range more {
		v |= uint64(r.uint8()) << (8 * i)
	}
	if more < 7 {
		v |= uint64(first&(0x7f>>more)) << (8 * more)
	}
	return v
}

// szStreams holds the fields used from a StreamsInfo structure.
type szStreams struct {
	offset, packed uint64 // offset and packed size of the first stream
	methods        []string
	properties     []byte // properties of the first coder
	size           uint64 // unpacked size of the first folder's first output
	encrypted      bool
	folders        []int // number of outputs of each folder
}

// fail marks the input as invalid, so that all further reads return zero.
func (r *szReader) fail() { r.rest, r.short = nil, true }

// sections calls read for each section present, up to the end marker. The sections are optional,
// and must be in the order of kinds.
func (r *szReader) sections(kinds []uint8, read func(kind uint8)) {
	kind := r.uint8()
	for _, k := range kinds {
		if kind == k && !r.short {
			read(kind)
			kind = r.uint8()
		}
	}
	if kind != szEnd {
		r.fail()
	}
}

// streams reads StreamsInfo.
func (r *szReader) streams(s *szStreams) {
	r.sections([]uint8{szPackInfo, szUnpackInfo, szSubStreams}, func(kind uint8) {
		switch kind {
		case szPackInfo:
			r.packInfo(s)
		case szUnpackInfo:
			r.unpackInfo(s)
		case szSubStreams:
			r.subStreams(s)
		}
	})
}

func (r *szReader) packInfo(s *szStreams) {
	s.offset = r.number()
	count := r.number()
	r.sections([]uint8{szSize, szCRC}, func(kind uint8) {
		if kind == szCRC {
			r.digests(count)
			return
		}
		for i := uint64(0); i < count && !r.short; i++ {
			size := r.number()
			if i == 0 {
				s.packed = size
			}
		}
	})
}

// digests skips the optional checksums of count streams.
func (r *szReader) digests(count uint64) {
	defined := count
	if r.uint8() == 0 {
		defined = 0
		for _, b := range r.take(count/8 + min(count%8, 1)) {
			defined += uint64(bits.OnesCount8(b))
		}
	}
	r.take(min(defined, 1<<40) * 4)
}

func (r *szReader) unpackInfo(s *szStreams) {
	r.sections([]uint8{szFolder, szUnpackSize, szCRC}, func(kind uint8) {
		switch kind {
		case szFolder:
			count := r.number()
			if r.uint8() != 0 || count > maxListed { // external folders are not used in practice
				r.fail()
			}
			for i := uint64(0); i < count && !r.short; i++ {
				r.folder(s)
			}
		case szUnpackSize:
			for i, outputs := range s.folders {
				for j := range outputs {
					size := r.number()
					if i == 0 && j == 0 {
						s.size = size
					}
				}
			}
		case szCRC:
			r.digests(uint64(len(s.folders)))
		}
	})
}

// folder reads a Folder structure, the chain of coders that packs some streams.
func (r *szReader) folder(s *szStreams) {
	const complexCoder, withProperties = 0x10, 0x20
	coders, inputs, outputs := r.number(), uint64(0), uint64(0)
	if coders == 0 || coders > maxCoders {
		r.fail()
	}
	for i := uint64(0); i < coders && !r.short; i++ {
		flags := r.uint8()
		method := string(r.take(uint64(flags & 0x0f)))
		ins, outs := uint64(1), uint64(1)
		if flags&complexCoder != 0 {
			ins, outs = r.number(), r.number()
		}
		inputs, outputs = inputs+min(ins, maxCoders), outputs+min(outs, maxCoders)
		var properties []byte
		if flags&withProperties != 0 {
			properties = r.take(r.number())
		}
		if len(s.folders) == 0 {
			if i == 0 {
				s.properties = properties
			}
			s.methods = append(s.methods, method)
		}
		s.encrypted = s.encrypted || method == methodAES
	}
	pairs := max(outputs, 1) - 1
	for i := uint64(0); i < 2*pairs && !r.short; i++ {
		r.number()
	}
	if packed := inputs - min(inputs, pairs); packed > 1 {
		for i := uint64(0); i < packed && !r.short; i++ {
			r.number()
		}
	}
	s.folders = append(s.folders, int(outputs))
}

func (r *szReader) subStreams(s *szStreams) {
	counts := make([]uint64, len(s.folders))
	total := uint64(len(counts))
	for i := range counts {
		counts[i] = 1
	}
	r.sections([]uint8{szUnpackStreams, szSize, szCRC}, func(kind uint8) {
		switch kind {
		case szUnpackStreams:
			total = 0
			for i := range counts {
				counts[i] = r.number()
				total += min(counts[i], 1<<32)
			}
		case szSize:
			for _, count := range counts {
				for i := uint64(1); i < count && !r.short; i++ {
					r.number()
				}
			}
		case szCRC:
			r.digests(total)
		}
	})
}

// first decompresses the first stream. It returns nil if the method is unsupported or the stream is
// too large.
func (s *szStreams) first(archive []byte) []byte {
	in := byteReader{rest: archive[min(firstStream, len(archive)):]}
	in.take(s.offset)
	packed := in.take(s.packed)
	if len(s.methods) != 1 || s.size > maxSevenZipHeader {
		return nil
	}
	switch s.methods[0] {
	case methodCopy:
		return packed
	case methodLZMA:
		if len(s.properties) != 5 {
			return nil
		}
		// Build the header of a standalone LZMA file: the properties and the size.
		head := binary.LittleEndian.AppendUint64(bytes.Clone(s.properties), s.size)
		binary.LittleEndian.PutUint32(head[1:], min(binary.LittleEndian.Uint32(head[1:]), maxSevenZipHeader))
		plain, err := lzma.ReaderConfig{DictCap: maxSevenZipHeader}.NewReader(io.MultiReader(bytes.NewReader(head), bytes.NewReader(packed)))
		if err != nil {
			return nil
		}
		header, _ := io.ReadAll(io.LimitReader(plain, maxSevenZipHeader)) // use whatever precedes any damage
		return header
	}
	return nil
}
