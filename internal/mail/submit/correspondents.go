package submit

import (
	"strings"

	"trivet/storage/message"
)

// Correspondent is a recipient of a message that a user has sent.
type Correspondent struct {
	Address string // in lower case
	Name    string // the decoded display name from To or Cc; may be empty
}

// reportCorrespondents passes the recipients of a user's message to Config.Wrote, unless a program
// generated the message (RFC 3834).
func (t *Transaction) reportCorrespondents(m *Message) {
	if t.service.cfg.Wrote == nil || !t.fromUser() {
		return
	}
	if auto, found := message.FindHeader(m.header, "Auto-Submitted"); found &&
		!strings.EqualFold(strings.TrimSpace(auto), "no") {
		return
	}

	names := map[string]string{}
	for _, field := range [...]string{"To", "Cc"} {
		for _, value := range message.AllHeaders(m.header, field) {
			for _, a := range message.ParseAddressList(value) {
				if a.Kind == message.Mailbox && a.Name != "" {
					names[strings.ToLower(a.Addr())] = message.DecodeHeader(a.Name)
				}
			}
		}
	}

	to := make([]Correspondent, 0, len(t.recipients))
	for _, r := range t.recipients {
		address := strings.ToLower(r.Path.Unquoted())
		to = append(to, Correspondent{address, names[address]})
	}
	t.service.cfg.Wrote(t.source.User.ID, to)
}
