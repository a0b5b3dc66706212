package smtp

import (
	"context"
	"fmt"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/message"
)

// notForwarded returns the notice for the owner of a rule whose copy a group has refused.
func (s expander) notForwarded(
	m *incomingMessage, owner storage.Account, group string, refusal *reply,
) posting {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\r\n", args...) }
	key := "not forwarded " + owner.Address + " " + group
	id := derived(m.id, key)
	line("From: Mail Delivery System <MAILER-DAEMON@%s>", s.server.cfg.Hostname)
	line("To: <%s>", quoteAddress(owner.Address))
	line("Subject: %s", foldSubject("Not forwarded to "+group))
	line("Date: %s", m.now.Format(time.RFC1123Z))
	line("Message-ID: <%x@%s>", id[:16], s.server.cfg.Hostname)
	line("Auto-Submitted: auto-generated")
	line("MIME-Version: 1.0")
	line("Content-Type: text/plain; charset=utf-8")
	line("Content-Transfer-Encoding: 8bit\r\n")
	line("One of your rules forwards this message to %s:\r\n", group)
	for _, name := range []string{"From", "Subject"} {
		value, _ := message.FindHeader(m.header, name)
		line("    %s: %.200s", name, strings.Join(strings.Fields(message.DecodeHeader(value)), " "))
	}
	line("\r\nThe group refused it from that sender: %s\r\n", refusal.Message)
	line("You still have the message. Forward it yourself, or change the rule.")
	return posting{key: key, accounts: []int64{owner.ID}, notice: b.String()}
}

// noticeDelivery is the delivery of a posting with a notice. A full mailbox only delays it.
func (s *session) noticeDelivery(
	ctx context.Context, m *incomingMessage, post *posting,
) (storage.Delivery, *reply) {
	content, err := s.server.cfg.Store.PrepareScanned(ctx, strings.NewReader(post.notice), nil)
	if err != nil {
		return storage.Delivery{}, s.failure(err)
	}
	return storage.Delivery{
		Transaction: derived(m.id, post.key),
		Content:     content,
		Received:    m.now,
		Recipients:  post.accounts,
		Trail:       &storage.Trail{ID: s.transaction + "-notice", Node: s.server.cfg.Node},
		Overflow:    &storage.Overflow{Always: true, Silent: true},
	}, nil
}
