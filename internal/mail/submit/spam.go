package submit

import (
	"io"
	"slices"

	"trivet/spam"
	"trivet/storage"
)

// SpamResult is the outcome of the spam filter for a message.
type SpamResult struct {
	Field    string                // the status field to be added to the header
	Summary  string                // for `trivet trace`
	Verdicts []storage.SpamVerdict // stored with the message
}

// SpamInput returns a routed message as the spam filter needs it. The caller adds what it knows of
// the sender's authenticity.
func (t *Transaction) SpamInput(m *Message) *spam.Message {
	// The filter sees the message as it will be stored, so that later training finds the same
	// features.
	local := &messageCopy{sender: t.sender.Path, accounts: []int64{0}}
	added := slices.Concat(t.traceFields(m.received, local), m.authentication().Field)
	if len(m.copies) > 0 {
		added = append(added, m.copies[0].addressee...)
	}
	header := slices.Concat(added, m.header, []byte(m.separator))
	return &spam.Message{
		IP:          t.source.IP,
		Helo:        t.source.Helo,
		TLS:         t.source.Cipher != "",
		MailFrom:    t.sender.Path.Unquoted(),
		ID:          t.id,
		Received:    m.received,
		Quarantined: m.authentication().Quarantine,
		Recipients:  spamRecipients(t.recipients, m.copies),
		Author:      spam.Authors(m.header),
		Header:      header,
		Structure:   m.structure.Below(added),
		Raw:         headerAndBody{header: header, body: m.spool, offset: m.bodyOffset},
	}
}

// spamRecipients returns each account that gets a copy once. Account 0 stands for all external
// recipients.
func spamRecipients(recipients []Recipient, copies []messageCopy) (out []spam.Recipient) {
	addresses := map[int64]string{}
	for _, r := range recipients {
		for _, a := range r.Target.Accounts {
			addresses[a.ID] = a.Address
		}
		for _, g := range r.Target.Groups {
			for _, a := range g.Accounts {
				addresses[a.ID] = a.Address
			}
		}
	}
	seen := map[int64]bool{}
	add := func(account int64) {
		if !seen[account] {
			seen[account] = true
			out = append(out, spam.Recipient{Account: account, Address: addresses[account]})
		}
	}
	for _, c := range copies {
		for _, account := range c.accounts {
			add(account)
		}
		if len(c.external) > 0 {
			add(0)
		}
	}
	return out
}

// headerAndBody is an [io.ReaderAt] for a header in memory, followed by what another reader holds
// from an offset on.
type headerAndBody struct {
	header []byte
	body   io.ReaderAt
	offset int64
}

func (r headerAndBody) ReadAt(b []byte, off int64) (n int, err error) {
	if off < int64(len(r.header)) {
		n = copy(b, r.header[off:])
	}
	if n == len(b) {
		return n, nil
	}
	more, err := r.body.ReadAt(b[n:], r.offset+off+int64(n)-int64(len(r.header)))
	return n + more, err
}
