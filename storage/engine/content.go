package engine

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"sync"

	"trivet/internal/base/crypt"
	"trivet/storage/message"
)

const (
	// ChunkSize is the number of bytes of a body that are compressed together. A body of one chunk
	// is inline in the command that delivers it. Each chunk of a larger body is sent ahead in its
	// own command, so small writes wait for at most one chunk.
	ChunkSize = 128 << 10
	// SpoolMemory is the size in bytes up to which an incoming message is held in memory. A larger
	// one is spooled to DATA/local/spool.
	SpoolMemory = 1 << 20
	// PartsInFlight limits the concurrent proposals for the chunks of one command. With two, large
	// messages arrive as fast as with four, and small ones wait a third as long (BenchmarkCluster).
	PartsInFlight = 2
)

// Content is a message that has been read completely and is ready to be stored. The caller must
// close it, whether or not it was stored.
type Content struct {
	hash    [sha256.Size]byte
	message *message.Message
	header  []byte // part of buffer
	buffer  *[]byte
	file    crypt.File // holds the message when it is large

	compressed []byte // nil until Compress

	buffers *sync.Pool // the pool that buffer returns to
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

// Close releases the content's buffer and spool file.
func (c *Content) Close() error {
	if c.buffer != nil {
		c.buffers.Put(c.buffer)
		c.buffer = nil
		c.header = nil
	}

	if c.file == nil {
		return nil
	}

	f := c.file
	c.file = nil
	return f.Close() // the file was unlinked when it was created
}

// ReadAt implements [io.ReaderAt] for the message.
func (c *Content) ReadAt(p []byte, offset int64) (int, error) {
	if c.file != nil {
		return c.file.ReadAt(p, offset)
	}
	return bytes.NewReader(*c.buffer).ReadAt(p, offset)
}

func (c *Content) reader() io.Reader {
	if c.file != nil {
		return io.NewSectionReader(c.file, 0, c.message.Size)
	}
	return bytes.NewReader(*c.buffer)
}

// intake reads incoming messages, and pools their buffers.
type intake struct {
	spoolDir string
	copies   sync.Pool // *[]byte, for copying
	buffers  sync.Pool // *[]byte, for messages in memory
}

func newIntake(spoolDir string) *intake {
	return &intake{spoolDir: spoolDir,
		copies:  sync.Pool{New: func() any { b := make([]byte, 32<<10); return &b }},
		buffers: sync.Pool{New: func() any { b := make([]byte, 0, 16<<10); return &b }}}
}

// Prepare reads a message from r, and hashes, scans and spools it. It returns r's error or that of
// the spool, which is KindDiskFull if there is no space. It writes nothing to the log.
func (e *Engine) Prepare(ctx context.Context, r io.Reader) (*Content, error) {
	return e.PrepareScanned(ctx, r, nil)
}

// PrepareScanned is like [Engine.Prepare] for a message whose structure m is already known. It
// fails if the size differs from m's.
func (e *Engine) PrepareScanned(
	ctx context.Context, r io.Reader, m *message.Message,
) (*Content, error) {
	c, err := e.intake.read(ctx, r, m)
	if err != nil {
		if IsDiskFull(err) {
			return nil, &Error{Op: "spool message", Kind: KindDiskFull, Err: err}
		}
		return nil, err
	}
	return c, nil
}

// read reads a message to its end, into memory or a spool file, and hashes it. It parses the structure
// too if m is nil.
func (in *intake) read(
	ctx context.Context, r io.Reader, m *message.Message,
) (c *Content, err error) {
	piece := in.copies.Get().(*[]byte)
	defer in.copies.Put(piece)

	sp := &spool{dir: in.spoolDir, hash: sha256.New(), memory: in.buffers.Get().(*[]byte)}
	if m == nil {
		sp.scanner = message.NewScanner()
	}

	*sp.memory = (*sp.memory)[:0]
	defer func() {
		if err == nil {
			return
		}
		in.buffers.Put(sp.memory)
		if sp.file != nil {
			sp.file.Close()
		}
	}()

	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}

		n, rerr := r.Read(*piece)
		if err := sp.write((*piece)[:n]); err != nil {
			return nil, err
		}
		if errors.Is(rerr, io.EOF) {
			return sp.content(&in.buffers, m)
		}
		if rerr != nil {
			return nil, rerr
		}
	}
}

// spool collects a message while it is being read.
type spool struct {
	dir     string
	size    int64
	scanner *message.Scanner // nil if the message was scanned before
	hash    hash.Hash
	memory  *[]byte
	file    crypt.File
}

func (sp *spool) write(p []byte) error {
	sp.size += int64(len(p))
	sp.hash.Write(p)
	if sp.scanner != nil {
		sp.scanner.Write(p)
	}
	if sp.file == nil && len(*sp.memory)+len(p) > SpoolMemory {
		if err := sp.spill(); err != nil {
			return err
		}
	}

	if sp.file != nil {
		_, err := sp.file.Write(p)
		return err
	}

	*sp.memory = append(*sp.memory, p...)
	return nil
}

// spill moves the buffered bytes to a file without a name.
func (sp *spool) spill() error {
	f, err := crypt.Spool(sp.dir, "message-*")
	if err != nil {
		return err
	}

	sp.file = f
	_, err = f.Write(*sp.memory)
	return err
}

// content returns the finished message, which takes over the spool's buffer and file. m is its
// structure if that was known before.
func (sp *spool) content(buffers *sync.Pool, m *message.Message) (*Content, error) {
	if sp.scanner != nil {
		m = sp.scanner.Finish()
	}

	if m.Size != sp.size {
		return nil,
			Fail("read message", KindInvalid,
				fmt.Sprintf("the message has %d bytes, and had %d when it was scanned", sp.size, m.Size))
	}

	c := &Content{message: m, buffer: sp.memory, file: sp.file, buffers: buffers}
	sp.hash.Sum(c.hash[:0])
	c.header = (*sp.memory)[:min(c.message.HeaderSize, int64(len(*sp.memory)))]
	return c, nil
}
