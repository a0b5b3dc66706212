package threat

import "bytes"

// RAR archives store file names in plain text between the data, unless they are encrypted. This
// file reads the names and the uncompressed entries. It never decompresses, because RAR's
// compression can run programs in a virtual machine.

// rar4 examines an archive of RAR 1.5 to 4 (technote.txt of unrar).
func (x *examination) rar4(name string, data []byte, depth int) {
	const (
		mainBlock, fileBlock, endBlock = 0x73, 0x74, 0x7b

		encryptedHeaders = 0x0080 // flag of mainBlock
		encryptedFile    = 0x0004 // flag of fileBlock
		large            = 0x0100 // flag of fileBlock: sizes have 64 bits
		hasData          = 0x8000 // flag of all other blocks
	)
	in := byteReader{rest: data[len(markRAR4):]}
	for {
		in.uint16() // CRC
		kind, flags, size := in.uint8(), in.uint16(), in.uint16()
		head := byteReader{rest: in.take(uint64(max(size, 7)) - 7)}
		if in.short || kind == endBlock {
			return
		}
		following := uint64(0)
		switch {
		case kind == mainBlock && flags&encryptedHeaders != 0:
			x.add(encrypted, name)
			return
		case kind == fileBlock:
			following = uint64(head.uint32())
			head.take(4 + 1 + 4 + 4 + 1) // unpacked size, system, CRC, time, version
			stored := head.uint8() == 0x30
			length := head.uint16()
			head.take(4) // attributes
			if flags&large != 0 {
				following |= uint64(head.uint32()) << 32
				head.take(4)
			}
			plain, _, _ := bytes.Cut(head.take(uint64(length)), []byte{0}) // the Unicode name follows the NUL
			if flags&encryptedFile != 0 {
				x.add(encrypted, name)
				stored = false
			}
			if !x.listed(string(plain), in.peek(following, stored), depth) {
				return
			}
		case flags&hasData != 0:
			following = uint64(head.uint32())
		}
		in.take(following)
	}
}

// rar5 examines an archive of RAR 5 or later (https://www.rarlab.com/technote.htm).
func (x *examination) rar5(name string, data []byte, depth int) {
	const (
		fileHeader, encryptionHeader, endHeader = 2, 4, 5

		hasExtra, hasData = 1, 2 // flags of all headers
		hasTime, hasCRC   = 2, 4 // flags of file headers
	)
	in := byteReader{rest: data[len(markRAR5):]}
	for {
		in.uint32() // CRC
		head := byteReader{rest: in.take(in.varint())}
		kind, flags := head.varint(), head.varint()
		extra, following := uint64(0), uint64(0)
		if flags&hasExtra != 0 {
			extra = head.varint()
		}
		if flags&hasData != 0 {
			following = head.varint()
		}
		switch {
		case in.short || head.short || kind == endHeader:
			return
		case kind == encryptionHeader:
			x.add(encrypted, name)
			return
		case kind == fileHeader:
			about := head.varint()
			head.varint() // unpacked size
			head.varint() // attributes
			if about&hasTime != 0 {
				head.uint32()
			}
			if about&hasCRC != 0 {
				head.uint32()
			}
			stored := head.varint()>>7&7 == 0
			head.varint() // system
			inner := string(head.take(head.varint()))
			if hasEncryption(head.rest, extra) {
				x.add(encrypted, name)
				stored = false
			}
			if !x.listed(inner, in.peek(following, stored), depth) {
				return
			}
		}
		in.take(following)
	}
}

// hasEncryption reports whether the extra area at the end of a file header has an encryption
// record.
func hasEncryption(header []byte, extra uint64) bool {
	const encryptionRecord = 1
	if extra > uint64(len(header)) {
		return false
	}
	in := byteReader{rest: header[uint64(len(header))-extra:]}
	for len(in.rest) > 0 {
		record := byteReader{rest: in.take(in.varint())}
		if record.varint() == encryptionRecord && !record.short {
			return true
		}
	}
	return false
}
