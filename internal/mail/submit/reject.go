package submit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"

	"trivet/internal/mail/compose"
	"trivet/storage/message"
)

// failedAuthentication matches Authentication-Results that show a forged sender.
var failedAuthentication = regexp.MustCompile(`\b(spf=(soft)?|dmarc=)fail\b`)

// Reject sends a bounce (RFC 3464) which says that r.Sender has rejected the delivered message with
// the given header. It ignores r.To and r.Message. Like an automatic reply, the bounce never goes to
// a mailing list, a program or a forged sender; for those Reject returns an error.
func (s *Service) Reject(ctx context.Context, r Request, header []byte, reason string) error {
	to := returnPath(header)
	if to.IsNull() || isAutomatedSender(to.Local) || summarize(header).automatic ||
		slices.ContainsFunc(message.AllHeaders(header, "Authentication-Results"),
			failedAuthentication.MatchString) {
		return refuse(550, 7, 1, "No bounce is sent for an automatic message or to a forged sender")
	}
	quoted := withoutFields(header, func(f message.Field) bool {
		return matchName(f, singleFields) == ""
	})
	status := fmt.Sprintf("Reporting-MTA: dns; %s\n\nFinal-Recipient: rfc822; %s\n"+
		"Action: failed\nStatus: 5.7.1\n", s.cfg.Hostname, r.Sender)
	// The id is derived and Send adds the date, so a retry is recognised as a duplicate.
	id := deriveID(sha256.Sum256(header), "reject "+r.Sender)
	bounce, err := (&compose.Message{
		From:          compose.Addresses(r.Sender)[0],
		To:            compose.Addresses(to.String()),
		Subject:       "Your message was rejected",
		ID:            fmt.Sprintf("<%x@%s>", id[:16], s.cfg.Hostname),
		AutoSubmitted: "auto-replied",
		Body: compose.Report("delivery-status",
			compose.Verbatim("text/plain; charset=utf-8", fmt.Appendf(nil,
				"Your message to %s was rejected: %.200s", r.Sender, singleLine(reason))),
			compose.Verbatim("message/delivery-status", []byte(status)),
			compose.Verbatim("text/rfc822-headers", quoted)),
	}).Bytes()
	if err != nil {
		return refuse(501, 1, 0, "The bounce cannot be written: "+Printable(err.Error()))
	}
	r.To, r.NullSender, r.Message = []string{to.String()}, true, bytes.NewReader(bounce)
	return s.Send(ctx, r)
}
