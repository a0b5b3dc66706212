package crypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
	"sync"
)

const (
	blockSize  = aes.BlockSize
	unitSize   = 4096 // of a data unit, whose number is the tweak
	xtsKeySize = 64
)

// xts is XTS-AES-256 (IEEE 1619) for whole blocks. It computes what golang.org/x/crypto/xts does, and
// is tested against that package, which cannot start within a data unit and is several times slower.
type xts struct{ data, tweak cipher.Block }

func newXTS(key []byte) xts {
	return xts{must(aes.NewCipher(key[:xtsKeySize/2])), must(aes.NewCipher(key[xtsKeySize/2:]))}
}

// encrypt encrypts in place the blocks that belong at an offset of the content.
func (x xts) encrypt(blocks []byte, offset int64) {
	x.masked(blocks, offset, func(blocks, _ []byte) {
		for ; len(blocks) > 0; blocks = blocks[blockSize:] {
			x.data.Encrypt(blocks[:blockSize], blocks[:blockSize])
		}
	})
}

// decrypt reverses encrypt. A block of zeros was never written, as in a hole or after a power cut,
// and stays as it is.
func (x xts) decrypt(blocks []byte, offset int64) {
	x.masked(blocks, offset, func(blocks, masks []byte) {
		for ; len(blocks) > 0; blocks, masks = blocks[blockSize:], masks[blockSize:] {
			if [blockSize]byte(blocks) != [blockSize]byte(masks) {
				x.data.Decrypt(blocks[:blockSize], blocks[:blockSize])
			}
		}
	})
}

var maskBuffers = sync.Pool{New: func() any { return new([unitSize]byte) }}

// masked calls transform for the blocks of each data unit, and adds their masks before and after it.
func (x xts) masked(blocks []byte, offset int64, transform func(blocks, masks []byte)) {
	buffer := maskBuffers.Get().(*[unitSize]byte)
	defer maskBuffers.Put(buffer)
	for len(blocks) > 0 {
		from := int(offset % unitSize)
		size := min(len(blocks), unitSize-from)
		x.fillMasks(buffer[:from+size], uint64(offset/unitSize))
		part, masks := blocks[:size], buffer[from:from+size]
		subtle.XORBytes(part, part, masks)
		transform(part, masks)
		subtle.XORBytes(part, part, masks)
		blocks = blocks[size:]
		offset += int64(size)
	}
}

// fillMasks computes the first masks of a data unit: its encrypted number, doubled in GF(2^128) from
// block to block.
func (x xts) fillMasks(masks []byte, unit uint64) {
	le := binary.LittleEndian
	le.PutUint64(masks, unit)
	le.PutUint64(masks[8:], 0)
	x.tweak.Encrypt(masks, masks)
	low, high := le.Uint64(masks), le.Uint64(masks[8:])
	for ; len(masks) >= blockSize; masks = masks[blockSize:] {
		le.PutUint64(masks, low)
		le.PutUint64(masks[8:], high)
		low, high = low<<1^(high>>63)*0x87, high<<1|low>>63
	}
}
