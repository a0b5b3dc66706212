package engine

import (
	"crypto/sha256"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"

	"trivet/storage/message"
)

const (
	// ChunkSize is the number of bytes of a body that are compressed together. A body of one chunk
	// is inline in the command that delivers it. Each chunk of a larger body is sent ahead in its
	// own command, so small writes need not wait for the whole body.
	ChunkSize = 128 << 10
	// SpoolMemory is how many bytes of an incoming message are held in memory. The rest is spooled
	// to DATA/local/spool.
	SpoolMemory = 1 << 20
)

// Content is a message that has been read completely and is ready to be stored. The caller must
// close it, whether or not it was stored.
type Content struct {
	hash    [sha256.Size]byte
	message *message.Message
	header  []byte
	spool   spool
	decoder *zstd.Decoder

	mu     sync.Mutex // protects the fields below
	plain  []byte     // the chunk that ReadAt has used last; empty: none
	loaded int        // its number
}

// Size returns the length of the message in bytes.
func (c *Content) Size() int64 { return c.message.Size }

// Message returns the parsed structure of the message.
func (c *Content) Message() *message.Message { return c.message }

// Header returns the header including its empty line, truncated to [SpoolMemory] bytes. It is valid
// until Close.
func (c *Content) Header() []byte { return c.header }

// Hash returns the SHA-256 of the message.
func (c *Content) Hash() [sha256.Size]byte { return c.hash }

// Close releases the content's buffers and spool file.
func (c *Content) Close() error { return c.spool.close() }

// ReadAt implements [io.ReaderAt] for the message.
func (c *Content) ReadAt(p []byte, offset int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return readPieces(p, offset, c.at)
}

// at returns some bytes from offset on. The caller holds mu.
func (c *Content) at(offset int64) ([]byte, error) {
	switch n := int(offset / ChunkSize); {
	case offset >= c.Size():
		return nil, io.EOF
	case offset < int64(len(c.header)):
		return c.header[offset:], nil
	case n != c.loaded || len(c.plain) == 0:
		err := c.spool.with(n, func(chunk []byte) (err error) {
			c.plain, err = c.decoder.DecodeAll(chunk, c.plain[:0])
			return err
		})
		if err != nil {
			c.plain = nil
			return nil, err
		}
		c.loaded = n
	}
	return c.plain[offset%ChunkSize:], nil
}
