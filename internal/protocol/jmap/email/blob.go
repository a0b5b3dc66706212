package email

import (
	"errors"
	"io"
	"strconv"

	"trivet/internal/mail/compose"
	"trivet/storage/message"
)

// Blob is binary data that the user may read.
type Blob struct {
	Size int64
	Open compose.Opener
}

// ErrNoBlob means that a blob does not exist, or that the user may not read it.
var ErrNoBlob = errors.New("there is no such blob; upload it again")

// BlobID returns the blob id of a stored message. The id of a part is that of its message, a
// hyphen, and its position in [Leaves], counted from 1.
func BlobID(content int64) string { return "G" + strconv.FormatInt(content, 16) }

// Leaves returns the parts that have a blob, in order. An attached message is one part.
func Leaves(p *message.Part) (leaves []*message.Part) {
	if !p.Multipart() {
		return []*message.Part{p}
	}
	for _, child := range p.Children {
		leaves = append(leaves, Leaves(child)...)
	}
	return leaves
}

// Decode returns the blob of a part of the message raw. An unknown transfer encoding is ignored.
// The result is an [*io.SectionReader] if there is nothing to decode.
func Decode(raw io.ReaderAt, p *message.Part) io.Reader {
	encoded := io.NewSectionReader(raw, p.BodyOffset, p.BodySize)
	if decoded, err := message.DecodeBody(p, encoded); err == nil {
		return decoded
	}
	return encoded
}

// DecodedSize returns the number of bytes that [Decode] yields.
func DecodedSize(raw io.ReaderAt, p *message.Part) (int64, error) {
	decoded := Decode(raw, p)
	if section, ok := decoded.(*io.SectionReader); ok {
		return section.Size(), nil
	}
	return io.Copy(io.Discard, decoded)
}
