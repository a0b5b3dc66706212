package queue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// maxConverted is the size in bytes of the largest message that is converted for a
// server. Conversion holds the message in memory.
const maxConverted = 32 << 20

var errTooLargeToConvert = fmt.Errorf("it is larger than %d bytes", maxConverted)

// toSevenBit converts a message to 7-bit (RFC 6152 section 3). It fails if that would alter content
// that the author signed or that ASCII cannot represent.
func toSevenBit(raw []byte) ([]byte, error) {
	out, err := message.ToSevenBit(raw)
	if err != nil || textutil.IsASCII(string(out)) {
		return out, err
	}

	return bytes.Map(func(r rune) rune { // bytes left in a MIME preamble or epilogue
		if r >= 0x80 {
			return '?'
		}
		return r
	}, out), nil
}

// bytesSource is an in-memory message source.
type bytesSource []byte

func (h bytesSource) Size() int64 { return int64(len(h)) }

func (h bytesSource) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(h).ReadAt(p, off)
}

func (h bytesSource) WriteRange(w io.Writer, off, n int64) error {
	_, err := w.Write(h[off : off+n])
	return err
}

// convert re-encodes a transaction's message for a server without 8BITMIME.
func (q *Queue) convert(ctx context.Context, t *transaction) error {
	raw, err := t.body.inMemory()
	if err != nil {
		return err
	}
	converted, err := toSevenBit(raw)
	if err != nil {
		return err
	}

	t.converted = true
	return q.replaceBody(ctx, t, converted)
}

// wrapLongLines shortens the lines that a strict server refuses, and reports whether there were any.
// It is the last resort, because it breaks signatures, and a line that cannot be encoded gains spaces.
func (q *Queue) wrapLongLines(ctx context.Context, t *transaction) bool {
	raw, err := t.body.inMemory()
	if err != nil || message.ShortLines(raw) {
		return false
	}
	encoded, err := message.ShortenLines(withoutFields(raw, isSignature))
	if err != nil {
		return false
	}

	var wrapped []byte
	for line := range bytes.Lines(encoded) {
		for room := message.MaxLine; len(line) > room+len("\r\n"); room = message.MaxLine - 1 {
			wrapped = append(append(wrapped, line[:room]...), "\r\n "...)
			line = line[room:]
		}
		wrapped = append(wrapped, line...)
	}
	return q.replaceBody(ctx, t, wrapped) == nil
}

// inMemory returns a message that is small enough to be converted.
func (o *outgoing) inMemory() ([]byte, error) {
	if o.size() > maxConverted {
		return nil, errTooLargeToConvert
	}

	var raw bytes.Buffer
	err := o.writeTo(&raw)
	return raw.Bytes(), err
}

// replaceBody gives a transaction a changed message. The change breaks DKIM signatures: replaceBody
// renews ours if the author is here, but cannot repair others.
func (q *Queue) replaceBody(ctx context.Context, t *transaction, changed []byte) error {
	domain := authorDomain(changed)
	if q.cfg.Sign != nil && (t.message.Account != 0 || t.rewritten) && domain != "" {
		changed = withoutFields(changed, func(f message.Field) bool {
			return isSignature(f) && strings.EqualFold(signatureTag(f, "d"), domain)
		})
		fields, err := q.cfg.Sign(ctx, domain, changed)
		if err != nil {
			return err
		}
		changed = append([]byte(fields), changed...)
	}

	t.body = &outgoing{source: bytesSource(changed)}
	return t.limitSignatures()
}

// authorDomain returns the domain in From, or "" unless there is exactly one author.
func authorDomain(raw []byte) string {
	from, _ := message.FindHeader(headerOf(raw), "From")
	list := message.ParseAddressList(from)
	if len(list) != 1 {
		return ""
	}
	return list[0].Host
}

// withoutFields removes header fields from a message.
func withoutFields(raw []byte, unwanted func(message.Field) bool) []byte {
	header := headerOf(raw)
	return slices.Concat(message.WithoutFields(header, unwanted), raw[len(header):])
}

func isSignature(f message.Field) bool { return f.Is("DKIM-Signature") }

func signatureTag(f message.Field, name string) string {
	return tagValue(strings.Join(strings.Fields(f.Value()), ""), name)
}
