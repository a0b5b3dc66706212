package threat

import "encoding/binary"

// octets reads numbers of little endian from what a file holds. What goes beyond its end is zero, and then short is set.
type octets struct {
	rest  []byte
	short bool
}

// take is the next n octets; nil when there are not so many.
func (o *octets) take(n uint64) []byte {
	if n > uint64(len(o.rest)) {
		o.rest, o.short = nil, true
		return nil
	}
	taken := o.rest[:n]
	o.rest = o.rest[n:]
	return taken
}

// peek is the next n octets, or what is there of them, if they are wanted; they are not taken.
func (o *octets) peek(n uint64, wanted bool) []byte {
	if !wanted {
		return nil
	}
	return o.rest[:min(n, uint64(len(o.rest)))]
}

func (o *octets) uint8() uint8 {
	if b := o.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (o *octets) uint16() uint16 {
	if b := o.take(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

func (o *octets) uint32() uint32 {
	if b := o.take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (o *octets) uint64() uint64 {
	if b := o.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// varint is a number of seven bits an octet, the lowest first.
func (o *octets) varint() uint64 {
	v, n := binary.Uvarint(o.rest)
	if n <= 0 {
		o.take(uint64(len(o.rest)) + 1)
		return 0
	}
	o.rest = o.rest[n:]
	return v
}
