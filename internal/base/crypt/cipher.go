package crypt

import (
	"io"
	"sync"
)

// Raw gives access to the stored bytes of a file.
type Raw interface {
	io.ReaderAt
	io.WriterAt
}

// Cipher reads and writes the content of one file at any offset. It stores whole blocks of 16 bytes,
// so the content ends with up to 15 zeros that nobody wrote; [File] hides them.
//
// Reads may run beside one write of other bytes, also through other descriptors of this process.
type Cipher struct {
	xts
	start  int64         // the offset of the content in the file
	shared *sync.RWMutex // held for a transfer that shares a block with other bytes
}

// sharedLocks gives all ciphers of a file the same lock, without a table of open files.
var sharedLocks [256]sync.RWMutex

func newCipher(key []byte, start int64, lock byte) *Cipher {
	return &Cipher{newXTS(key), start, &sharedLocks[lock]}
}

// Ephemeral returns the cipher of a file that ends with its descriptor. Its key is stored nowhere,
// so the file has no header.
func Ephemeral() *Cipher { return newCipher(random(xtsKeySize), 0, random(1)[0]) }

// Size returns the length of the content, in whole blocks, for the size of the file.
func (c *Cipher) Size(stored int64) int64 { return max(stored-c.start, 0) &^ (blockSize - 1) }

// Stored returns the size of a file that has the blocks for size bytes of content.
func (c *Cipher) Stored(size int64) int64 { return c.start + roundUp(size) }

func roundUp[N int | int64](n N) N { return (n + blockSize - 1) &^ (blockSize - 1) }

// bufferSize is the most that one system call transfers. It fits the frames of a WAL that are
// written together.
const bufferSize = 128 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// ReadAt is like [io.ReaderAt] for the content of raw.
func (c *Cipher) ReadAt(raw Raw, p []byte, offset int64) (done int, err error) {
	if offset%blockSize == 0 && len(p)%blockSize == 0 {
		return c.readBlocks(raw, p, offset)
	}
	buffer := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	c.shared.RLock()
	defer c.shared.RUnlock()
	for done < len(p) && err == nil {
		at := offset + int64(done)
		skip := int(at % blockSize)
		var n int
		n, err = c.readBlocks(raw, buffer[:min(roundUp(skip+len(p)-done), bufferSize)], at-int64(skip))
		done += copy(p[done:], buffer[min(skip, n):n])
	}
	return done, err
}

func (c *Cipher) readBlocks(raw Raw, blocks []byte, offset int64) (int, error) {
	n, err := raw.ReadAt(blocks, c.start+offset)
	n -= n % blockSize
	c.decrypt(blocks[:n], offset)
	return n, err
}

// WriteAt is like [io.WriterAt] for the content of raw.
func (c *Cipher) WriteAt(raw Raw, p []byte, offset int64) (done int, err error) {
	buffer := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	for done < len(p) {
		at := offset + int64(done)
		size := min(len(p)-done, bufferSize-int(at%blockSize))
		if err := c.write(raw, buffer[:], p[done:][:size], at); err != nil {
			return done, err
		}
		done += size
	}
	return done, nil
}

// write completes p to whole blocks with the stored bytes around it, and stores those blocks.
func (c *Cipher) write(raw Raw, buffer, p []byte, offset int64) error {
	skip := int(offset % blockSize)
	blocks, first := buffer[:roundUp(skip+len(p))], offset-int64(skip)
	if skip > 0 {
		if err := c.load(raw, blocks[:blockSize], first); err != nil {
			return err
		}
	}
	last := len(blocks) - blockSize
	if skip+len(p) < len(blocks) {
		if err := c.load(raw, blocks[last:], first+int64(last)); err != nil {
			return err
		}
	}
	copy(blocks[skip:], p)
	c.encrypt(blocks, first)
	if len(blocks) > len(p) {
		c.shared.Lock()
		defer c.shared.Unlock()
	}
	_, err := raw.WriteAt(blocks, c.start+first)
	return err
}

// load reads one block, which is zeros beyond the end of the file.
func (c *Cipher) load(raw Raw, block []byte, offset int64) error {
	_, err := c.readBlocks(raw, block, offset)
	if err == io.EOF {
		clear(block)
		return nil
	}
	return err
}
