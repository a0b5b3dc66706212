package imap

import (
	"io"

	"github.com/klauspost/compress/flate"

	"trivet/imap/inflate"
	"trivet/imap/internal/command"
)

// compress answers COMPRESS (RFC 4978). It refuses a client that pipelined uncompressed data after
// the command, which would be mistaken for compressed data.
func (s *session) compress(c *command.Call) error {
	c.SP()
	mechanism := c.Word()
	if err := c.End(); err != nil {
		return err
	}

	switch {
	case mechanism != "DEFLATE":
		return command.No("", "Unknown compression")
	case s.stream.compressed:
		return command.No("COMPRESSIONACTIVE", "Compression is already active")
	case s.r.Buffered() > 0:
		return command.Bad("Wait for the response to COMPRESS before sending more data")
	}

	s.W.Raw(c.Tag + " OK DEFLATE active\r\n")
	if err := s.W.Flush(); err != nil {
		return err
	}

	s.stream.deflate()
	return command.ErrAnswered
}

// transport is a session's connection, or the compression over it.
type transport struct {
	io.Reader
	io.Writer
	compressed bool
}

// deflate starts compression in both directions. The compressor keeps no state between writes, so
// an idle session costs only the decompressor's window.
func (t *transport) deflate() {
	*t = transport{inflate.NewReader(t.Reader), flate.NewStatelessWriter(t.Writer), true}
}
