package mailindex_test

import (
	"encoding/binary"
	"testing"

	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// fill gives ann n messages in conversations of three, as the indexes see them: one in INBOX, one
// in Sent and one in INBOX or Archive. The contents are left out.
func (f *fixture) fill(n int) mailindex.Scope {
	s := f.scope("INBOX", "Sent", "Archive", "Junk", "Trash", "Drafts")
	f.Exec(`WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT ?1)
		INSERT INTO mailbox_message SELECT CASE WHEN i % 3 = 1 THEN ?3 WHEN i % 6 = 5 THEN ?4
			ELSE ?2 END, i + 1, i + 1, 0, '', 1, 0, 1700000000 + i * 60 + i % 3 * 7200, 0, 0,
			unhex(hex(?5) || printf('%08x%016x', i / 3 * 2654435761 % 4294967296, i / 3))
		FROM n ORDER BY 1, 2`,
		n, s.Mailboxes[0], s.Mailboxes[1], s.Mailboxes[2], binary.AppendUvarint(nil, uint64(s.Account)))
	f.Exec(`UPDATE mailbox SET (messages, threads) = (SELECT count(*), count(DISTINCT thread)
		FROM mailbox_message WHERE mailbox_id = mailbox.id)`)
	f.Exec(`INSERT INTO thread_spread SELECT ?, mailboxes, count(*)
		FROM (SELECT group_concat(mailbox_id, ' ' ORDER BY mailbox_id) AS mailboxes
			FROM (SELECT DISTINCT thread, mailbox_id FROM mailbox_message)
			GROUP BY thread HAVING count(*) > 1)
		GROUP BY mailboxes`, s.Account)
	return s
}

// BenchmarkConversations reads pages of 50 conversations, with their total, across the six
// mailboxes of an account with 500,000 messages. Each must take less than 50 ms.
func BenchmarkConversations(b *testing.B) {
	const messages = 500_001
	f := newFixture(b, storage.Level)
	scope := f.fill(messages)
	middle, err := f.MailIndex.Messages(b.Context(), scope,
		mailindex.Window{Offset: messages / 2, Limit: 1})
	f.Must(err)
	for name, w := range map[string]mailindex.Window{
		"first":    {Limit: 50},
		"page-100": {Offset: 4950, Limit: 50},
		"cursor":   {After: middle.Next, Limit: 50},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				page, err := f.MailIndex.Conversations(b.Context(), scope, w)
				if err != nil || page.Total != messages/3 || len(page.Items) != 50 {
					b.Fatalf("%d of %d conversations, %v", len(page.Items), page.Total, err)
				}
			}
		})
	}
}
