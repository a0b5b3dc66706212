package keepalive

import (
	"bytes"
	"io"
)

// body is a request body that was read before the handler runs, which frees the connection to be
// watched for a disconnect.
type body struct {
	read bytes.Reader
	err  error // the read error that cut the body short
}

// fill reads length bytes. If fewer arrive, Read returns the error after them.
func (b *body) fill(from io.Reader, length int64) {
	whole := make([]byte, length)
	n, err := io.ReadFull(from, whole)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	b.read.Reset(whole[:n])
	b.err = err
}

func (b *body) Read(p []byte) (int, error) {
	if b.read.Len() == 0 && b.err != nil {
		return 0, b.err
	}
	return b.read.Read(p)
}

func (*body) Close() error { return nil }
