package submit

import (
	"bytes"
	"context"
	"slices"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

// maxRefusedHeader limits the bytes that are searched for the subject of a refused message.
const maxRefusedHeader = 64 << 10

// prefixBuffer keeps what is written to it, up to its capacity.
type prefixBuffer []byte

func (b *prefixBuffer) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), cap(*b)-len(*b))]...)
	return len(p), nil
}

// goesOnAfter notes the refusal of one recipient, if the others are to get the message all the same.
func (t *Transaction) goesOnAfter(refusal *Error) bool {
	if t.program == nil || refusal.Temporary() {
		return false
	}

	t.program.refusals = append(t.program.refusals, refusal)
	return true
}

// refusedForProgram returns the copy by which the queue traces and reports a program's refused recipients, if any.
func (t *Transaction) refusedForProgram() []messageCopy {
	if t.program == nil || len(t.program.refusals) == 0 {
		return nil
	}

	c := messageCopy{key: "refused", sender: t.sender.Path}
	for _, refusal := range t.program.refusals {
		address := refusal.Recipient
		if _, err := directory.CanonicalRecipient(address); err != nil || pathOf(address).IsNull() {
			address = "invalid@" + t.program.Domain // the queue takes only addresses; the reply has this one
		}
		c.external = append(c.external, storage.OutboundRecipient{Address: address, Refusal: refusal.reply()})
		c.refusal = refusal
	}
	return []messageCopy{c}
}

// noteCopies records whether anybody gets a program's message. If not, it notes why.
func (p *Program) noteCopies(copies []messageCopy) {
	p.taken = slices.ContainsFunc(copies, messageCopy.isTaken)
	for _, c := range copies {
		if !p.taken && len(p.refusals) == 0 && c.refusal != nil {
			p.refusals = append(p.refusals, c.refusal)
		}
	}
}

// reportRefusal traces and reports a program's message that was refused as a whole. It may be too large or
// have a virus, so only the fields that identify it are taken from its beginning.
func (t *Transaction) reportRefusal(ctx context.Context, beginning []byte, refusal *Error) error {
	p := t.program
	for _, r := range t.recipients {
		each := *refusal
		each.Recipient = r.Path.String()
		p.refusals = append(p.refusals, &each)
	}

	header := newField("From", "<"+p.Address+">").Raw
	if subject, found := message.FindHeader(beginning, "Subject"); found {
		header = append(header, newField("Subject", Printable(singleLine(subject))).Raw...)
	}

	report := t.service.beginFor(p)
	return report.process(ctx, bytes.NewReader(append(header, crlf...)), func(t *Transaction, m *Message) (err error) {
		t.NeverRepeats(m)
		if m.structure, err = m.scan(m.header); err != nil {
			return err
		}

		t.sender.Return = storage.ReturnHeaders
		m.copies = t.refusedForProgram()
		return t.Deliver(ctx, m)
	})
}
