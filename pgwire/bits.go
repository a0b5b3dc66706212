package pgwire

import (
	"trivet/pgsql/types"
	"trivet/storage"
)

// appendBits appends the binary form of a bit string: its length, and then eight bits to a byte.
func appendBits(into []byte, bits string) []byte {
	into = wire.AppendUint32(into, uint32(len(bits)))
	for i := range len(bits) {
		if i%8 == 0 {
			into = append(into, 0)
		}
		into[len(into)-1] |= (bits[i] & 1) << (7 - i%8)
	}
	return into
}

// decodeBits is the reverse of appendBits.
func decodeBits(data []byte, t types.Type) (storage.SQLValue, error) {
	if len(data) < 4 || (int(wire.Uint32(data))+7)/8 != len(data)-4 {
		return nil, malformed(t)
	}

	bits := make([]byte, wire.Uint32(data))
	for i := range bits {
		bits[i] = '0' + data[4+i/8]>>(7-i%8)&1
	}
	return string(bits), nil
}
