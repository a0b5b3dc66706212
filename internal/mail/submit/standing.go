package submit

import (
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/recorded"
	"trivet/spf"
	"trivet/spf/dmarc"
)

// standing says how sure it is that the envelope sender has sent a message. Only a proven sender hears of a
// failure. An answer that a user has asked for, such as a vacation reply, also goes to a doubtful one.
type standing uint8

const (
	forgedSender standing = iota + 1
	doubtfulSender
	provenSender
)

func standingOf(sender envelope.Path, bySPF spf.Result, author dmarc.Verdict) standing {
	ofAuthor := strings.HasSuffix("."+strings.ToLower(sender.Domain), "."+author.Organization)
	switch {
	case bySPF == spf.Pass, author.Result == dmarc.Pass && ofAuthor:
		return provenSender
	case bySPF == spf.Fail, bySPF == spf.SoftFail, author.Result == dmarc.Fail:
		return forgedSender
	}
	return doubtfulSender
}

// recordedStanding returns the standing of the sender of a message that was delivered here.
func recordedStanding(sender envelope.Path, header []byte) standing {
	m := recorded.Read(header)
	if !m.IP.IsValid() && m.SPF == "" && m.DMARC == "" { // a user has sent it
		return provenSender
	}
	return standingOf(sender, spf.Result(m.SPF),
		dmarc.Verdict{Result: dmarc.Result(m.DMARC), Organization: m.Organization})
}

// standing returns that of the transaction's sender.
func (t *Transaction) standing(m *Message) standing {
	switch {
	case t.release.lacksEnvelope():
		return forgedSender
	case m.delivered != nil:
		return recordedStanding(returnPath(m.delivered), m.delivered)
	case t.submitted():
		return provenSender
	}
	return standingOf(t.sender.Path, m.authentication().SPF, m.authentication().DMARC)
}

// senderHears reports whether the envelope sender of a copy is told if it fails. Otherwise the queue gives
// it to a keeper. As a backup MX there is no keeper's return address, so a doubtful sender is told too.
func (t *Transaction) senderHears(m *Message, c *messageCopy) bool {
	if c.forGroup || c.fetched || c.returned != nil { // the sender is an address of ours, or was proven earlier
		return true
	}

	if !t.fromUser() && c.by != "" && t.hasMask() { // a bounce would quote the header, and another server's words
		return false
	}

	s := t.standing(m)
	return s == provenSender || s == doubtfulSender && c.key == primaryKey
}
