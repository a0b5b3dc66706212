package threat

import "encoding/binary"

// byteReader reads little-endian numbers from a byte slice. Reads past the end return zero and set
// short.
type byteReader struct {
	rest  []byte
	short bool
}

// take consumes and returns the next n bytes, or nil if fewer remain.
func (o *byteReader) take(n uint64) []byte {
	if n > uint64(len(o.rest)) {
		o.rest, o.short = nil, true
		return nil
	}
	taken := o.rest[:n]
	o.rest = o.rest[n:]
	return taken
}

// peek returns up to n bytes without consuming them, or nil if wanted is false.
func (o *byteReader) peek(n uint64, wanted bool) []byte {
	if !wanted {
		return nil
	}
	return o.rest[:min(n, uint64(len(o.rest)))]
}

func (o *byteReader) uint8() uint8 {
	if b := o.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (o *byteReader) uint16() uint16 {
	if b := o.take(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

func (o *byteReader) uint32() uint32 {
	if b := o.take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (o *byteReader) uint64() uint64 {
	if b := o.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// varint reads an unsigned integer of seven bits per byte, lowest first.
func (o *byteReader) varint() uint64 {
	v, n := binary.Uvarint(o.rest)
	if n <= 0 {
		o.take(uint64(len(o.rest)) + 1)
		return 0
	}
	o.rest = o.rest[n:]
	return v
}
