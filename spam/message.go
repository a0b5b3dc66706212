package spam

import (
	"io"
	"net/netip"
	"strings"
	"time"

	"trivet/internal/spam/decoded"
	"trivet/storage/message"
)

// Message is the input to the checks. They share it and must not modify it.
type Message struct {
	// The SMTP client and envelope. Strings are as received, and empty if absent.
	IP            netip.Addr // zero if unknown
	Helo          string
	Reverse       string // the client's forward-confirmed reverse name (iprev)
	ReverseResult string // pass, fail, permerror (no PTR record) or temperror; empty if not checked
	TLS           bool
	MailFrom      string // without <>; empty: the null sender

	Authentication // results of SPF, DKIM, DMARC and ARC

	// Quarantined means that the From domain's DMARC policy asks for quarantine.
	Quarantined bool

	// The message as it will be stored, with our Return-Path, Received and Authentication-Results
	// fields, but without X-Spam-Status.
	Header    []byte            // with its empty line; at least the first 1 MiB
	Structure *message.Message  // offsets refer to Raw
	Raw       io.ReaderAt       // all bytes; safe for concurrent use
	Author    []message.Address // the mailboxes of From

	ID         string // transaction ID, as in the SMTP reply and the Received field
	Received   time.Time
	Recipients []Recipient
	// Trial marks a dry run. Checks record nothing, and contact no service that would.
	Trial bool

	// Envelope is nil unless the message has one.
	Envelope interface {
		// Reached returns, for each address that the sender has written, the Recipients that it leads to.
		Reached() [][]Recipient
		// Encode returns what must be stored to deliver the message later with some verdicts.
		Encode([]Verdict) string
	}

	// Texts lets the checks share the decoded text. [Filter.Judge] sets it; other callers leave it nil.
	Texts *decoded.Cache
}

// Authentication holds the sender authentication results, with the values of RFC 8601.
type Authentication struct {
	SPF     string // of MailFrom: pass, fail, softfail, neutral, none, temperror, permerror; empty: not checked
	HeloSPF string
	DKIM    []Signature
	DMARC   string // pass, fail, none, temperror, permerror; empty: not checked
	Policy  string // DMARC policy of the From domain: none, quarantine, reject
	ARC     string // none, pass, fail
	// Sealer is the trusted forwarder whose ARC seal attests that DMARC passed, if any.
	Sealer string
	// Domain is the authenticated From domain. It is set if DMARC passes, or if the domain has no
	// DMARC record and signed the message. It is the only name in the message that cannot be
	// forged. SPFAligned means that SPF passed for it, so the client is one of its servers.
	Domain       string
	Organization string // the organisational domain of Domain
	SPFAligned   bool
	DKIMAligned  bool
}

// Signature is the signing domain and the verification result of a DKIM signature.
type Signature struct{ Domain, Result string }

// Recipient is an account that receives the message. Account 0 stands for external addresses to
// which Address, if it is known, passes the message on.
type Recipient struct {
	Account int64
	Address string // canonical
}

// Sender returns the first From address, or else the reverse path, in lower case. It is empty if
// there is neither.
func (m *Message) Sender() string {
	if len(m.Author) > 0 && m.Author[0].Host != "" {
		return strings.ToLower(m.Author[0].Addr())
	}
	return strings.ToLower(m.MailFrom)
}

// Field returns the unfolded value of the first header field with a name, or "".
func (m *Message) Field(name string) string {
	value, _ := message.FindHeader(m.Header, name)
	return value
}

// Authors returns the first mailboxes in the From fields of header.
func Authors(header []byte) []message.Address {
	var found []message.Address
	for _, value := range message.AllHeaders(header, "From") {
		for _, a := range message.ParseAddressList(value) {
			if a.Kind == message.Mailbox && len(found) < maxAuthors {
				found = append(found, a)
			}
		}
	}
	return found
}

// maxAuthors limits the number of From mailboxes examined.
const maxAuthors = 8
