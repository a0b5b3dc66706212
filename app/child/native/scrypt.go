package native

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	//lint:ignore SA1019 scrypt is defined on this core, and package scrypt cannot be interrupted
	"golang.org/x/crypto/salsa20/salsa"
	"golang.org/x/sys/unix"
)

// scryptTable is kept between calls, because touching new pages can cost as much as the hash.
var scryptTable []byte

// PrepareScrypt allocates and touches the memory that scrypt needs with common parameters.
func (b Budget) PrepareScrypt() {
	if growScryptTable(int(min(32<<20, b.Memory))) == nil { // otherwise the first hash reports it
		clear(scryptTable)
	}
}

func growScryptTable(size int) (err error) {
	if size <= len(scryptTable) {
		return nil
	}
	_ = unix.Munmap(scryptTable) // fails only if there is none
	scryptTable, err = unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return fmt.Errorf("scrypt needs more than the limit child-memory allows: %w", err)
	}
	return nil
}

// scryptKey(password, salt, length, N, r, p) derives a key as in RFC 7914. Package scrypt cannot
// be interrupted, and allocates its memory for each hash.
func scryptKey(b Budget, a Args) (any, error) {
	password, length, n, r, p := string(a.Bytes(0)), a.Int(2), a.Int(3), a.Int(4), a.Int(5)
	if n < 2 || n&(n-1) != 0 || r < 1 || p < 1 {
		return nil, errors.New("scrypt needs a power of two as N, and positive r and p")
	}
	memory := 128 * float64(r) * (float64(n) + float64(p) + 1)
	if err := errors.Join(checkKeyLength(length), b.check("scrypt", memory)); err != nil {
		return nil, err
	}
	blocks, err := pbkdf2.Key(sha256.New, password, a.Bytes(1), 1, 128*r*p)
	if err != nil {
		return nil, err
	}
	if err := growScryptTable(128 * r * n); err != nil {
		return nil, err
	}
	table := scryptTable[:128*r*n]
	defer clear(table)
	for block := range slices.Chunk(blocks, 128*r) {
		if !roMix(block, table, b.Interrupted) {
			return nil, errInterrupted
		}
	}
	return pbkdf2.Key(sha256.New, password, blocks, 1, length)
}

// roMix applies scryptROMix to x, and reports whether it has finished.
func roMix(x, table []byte, interrupted func() bool) bool {
	size, n, mixed := len(x), len(table)/len(x), make([]byte, len(x))
	for i := range 2 * n {
		if i%1024 == 0 && interrupted() {
			return false
		}
		if i < n {
			copy(table[i*size:], x)
			blockMix(x, table[i*size:])
		} else {
			j := int(binary.LittleEndian.Uint32(x[size-64:])) & (n - 1)
			subtle.XORBytes(mixed, x, table[j*size:])
			blockMix(x, mixed)
		}
	}
	return true
}

// blockMix fills out with scryptBlockMix of as many bytes of in.
func blockMix(out, in []byte) {
	var input [64]byte
	previous := in[len(out)-64:]
	for i := range len(out) / 64 {
		subtle.XORBytes(input[:], previous[:64], in[64*i:])
		previous = out[i%2*len(out)/2+i/2*64:]
		salsa.Core208((*[64]byte)(previous), &input)
	}
}
