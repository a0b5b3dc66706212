package inbound

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"trivet/internal/mail/msgid"
	"trivet/storage/message"
)

// Receipt is a message disposition notification (RFC 8098).
type Receipt struct {
	MessageID string `cbor:"1,keyasint"` // of the original
	Recipient string `cbor:"2,keyasint"`
	Displayed bool   `cbor:"3,keyasint,omitempty"`
}

// maxReceipt is the number of bytes of a receipt's fields that are read.
const maxReceipt = 8 << 10

// ReadReceipt returns the receipt in a message, or nil if it has none that names its original.
func ReadReceipt(r io.ReaderAt, root *message.Part) (*Receipt, error) {
	i := slices.IndexFunc(root.Children, func(p *message.Part) bool {
		return strings.TrimPrefix(p.Subtype, "global-") == "disposition-notification"
	})
	if root.Subtype != "report" || i < 0 {
		return nil, nil
	}
	fields, err := io.ReadAll(io.LimitReader(decoded(r, root.Children[i]), maxReceipt))
	ids := msgid.Find(field(fields, "Original-Message-ID"))
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	return &Receipt{
		MessageID: clean(ids[0]),
		Recipient: bare(untyped(cmp.Or(field(fields, "Original-Recipient"), field(fields, "Final-Recipient")))),
		Displayed: strings.HasPrefix(strings.ToLower(untyped(field(fields, "Disposition"))), "displayed"),
	}, nil
}
