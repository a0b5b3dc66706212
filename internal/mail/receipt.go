package mail

import (
	"bytes"
	"context"
	netmail "net/mail"
	"strings"

	"trivet/internal/mail/compose"
	"trivet/storage"
	"trivet/storage/message"
)

// A sender asks for a read receipt with ReceiptField (RFC 8098). The keyword tells all clients that
// the request was answered or declined (RFC 3503).
const (
	ReceiptField   = "Disposition-Notification-To"
	receiptKeyword = "$MDNSent"
)

// ReceiptAddress returns the address that still waits for a read receipt, or "". header is that of
// the message.
func (m *Message) ReceiptAddress(header []byte) string {
	if m.HasKeyword(receiptKeyword) {
		return ""
	}
	value, _ := message.FindHeader(header, ReceiptField)
	for _, a := range message.ParseAddressList(value) {
		if a.Kind == message.Mailbox {
			return a.Addr()
		}
	}
	return ""
}

// SendReceipt sends a read receipt for a message of the user's own, with a subject and a text for
// people. It reports false if the message does not ask for one, or no longer does.
func (u *User) SendReceipt(ctx context.Context, ref Ref, subject, text string) (bool, error) {
	original, err := u.openOwn(ctx, ref)
	if err != nil {
		return false, err
	}
	defer original.Close()
	header, err := original.Header()
	to := original.ReceiptAddress(header)
	if err != nil || to == "" {
		return false, err
	}
	identities, err := u.Identities(ctx)
	if err != nil {
		return false, err
	}
	reply, err := u.Reply(ctx, original, identities)
	if err != nil {
		return false, err
	}
	envelope := original.ParseEnvelope()
	from := reply.From
	err = u.sendNotification(ctx, &compose.Message{
		From: from.From(), To: []netmail.Address{{Address: to}}, Subject: subject,
		Date: u.service.now(), ID: compose.NewID(from.Address),
		InReplyTo: envelope.MessageID, References: original.ReplyReferences(),
		Body: compose.Report("disposition-notification", compose.Text(text),
			dispositionReport(from.Address, envelope.MessageID)),
	})
	if err != nil {
		return false, err
	}
	return true, u.DeclineReceipt(ctx, ref)
}

// DeclineReceipt marks a message of the user's own so that no client offers a read receipt again.
func (u *User) DeclineReceipt(ctx context.Context, ref Ref) error {
	b, err := u.authorize(ctx, ref.Mailbox, MayRead)
	if err != nil {
		return err
	}
	if b.AccountID != u.Account.ID {
		return ErrDenied
	}
	return u.service.changeFlags(ctx, ref.Selection(), AddFlags(0, receiptKeyword))
}

// sendNotification sends a message to one recipient at once, with an empty reverse path so that
// nothing answers it (RFC 8098 section 3). No copy is kept.
func (u *User) sendNotification(ctx context.Context, m *compose.Message) error {
	request, err := u.request(ctx, m.From.Address, []string{m.To[0].Address})
	if err != nil {
		return err
	}
	data, err := m.Bytes()
	if err != nil {
		return newError(storage.KindInvalid, "cannot write the read receipt: "+err.Error())
	}
	request.Message, request.NullSender = bytes.NewReader(data), true
	return u.service.sender.Send(ctx, request)
}

func dispositionReport(recipient, messageID string) compose.Part {
	report := "Final-Recipient: rfc822;" + recipient + "\r\n"
	if id := strings.Join(strings.Fields(messageID), " "); id != "" {
		report += "Original-Message-ID: " + id + "\r\n"
	}
	report += "Disposition: manual-action/MDN-sent-manually; displayed\r\n"
	return compose.Verbatim("message/disposition-notification", []byte(report))
}
