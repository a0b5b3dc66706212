package queue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// maxConverted is the size in bytes of the largest message that is converted for a server without
// 8BITMIME. Conversion holds the message in memory.
const maxConverted = 32 << 20

var errEightBitLarge = fmt.Errorf("it is larger than %d bytes", maxConverted)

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

// heldMessage is an in-memory message source.
type heldMessage []byte

func (h heldMessage) Size() int64 { return int64(len(h)) }

func (h heldMessage) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(h).ReadAt(p, off)
}

func (h heldMessage) WriteRange(w io.Writer, off, n int64) error {
	_, err := w.Write(h[off : off+n])
	return err
}

// convert re-encodes a transaction's message for a server without 8BITMIME. This breaks DKIM
// signatures: convert replaces that of a hosted domain but cannot repair others.
func (q *Queue) convert(ctx context.Context, t *transaction) error {
	if t.body.size() > maxConverted {
		return errEightBitLarge
	}
	var raw bytes.Buffer
	if err := t.body.writeTo(&raw); err != nil {
		return err
	}
	converted, err := toSevenBit(raw.Bytes())
	if err != nil {
		return err
	}
	if domain := authorDomain(converted); q.cfg.Sign != nil && t.message.Account != 0 && domain != "" {
		converted = withoutSignature(converted, domain)
		fields, err := q.cfg.Sign(ctx, domain, converted)
		if err != nil {
			return err
		}
		converted = append([]byte(fields), converted...)
	}
	t.body = &outgoing{source: heldMessage(converted)}
	t.converted = true
	return nil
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

// withoutSignature removes domain's DKIM signatures from a message.
func withoutSignature(raw []byte, domain string) []byte {
	header := headerOf(raw)
	var out bytes.Buffer
	for f := range message.Fields(header) {
		if f.Is("DKIM-Signature") && strings.EqualFold(tagValue(strings.Join(strings.Fields(f.Value()), ""), "d"), domain) {
			continue
		}
		out.Write(f.Raw)
	}
	out.Write(raw[len(header):])
	return out.Bytes()
}
