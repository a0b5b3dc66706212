package queue

import (
	"time"

	"trivet/internal/mail/bounce"
	"trivet/internal/mail/held"
	"trivet/storage/engine"
)

// Limits on queued messages.
const (
	// MaxOutbound limits the remote recipients of one [Delivery]. A single command queues them all
	// and blocks other commands meanwhile.
	MaxOutbound = 10_000
	// MaxEnvelopeID and MaxOriginal are the longest ENVID and ORCPT, in bytes (RFC 3461 sections
	// 4.4 and 4.2).
	MaxEnvelopeID = 100
	MaxOriginal   = 500
	// MaxQueueReply is the number of bytes kept from a remote server's reply.
	MaxQueueReply = 1000
)

// ReturnKind specifies how much of a message a bounce returns (RFC 3461 section 4.3).
type ReturnKind uint8

// The values of the RET parameter. ReturnUnsaid leaves the choice to the server.
const (
	ReturnUnsaid ReturnKind = iota
	ReturnFull
	ReturnHeaders
)

// Notify is the set of events for which the sender wants a delivery status notification (RFC 3461
// section 4.1). The zero value means failures and delays.
type Notify uint8

// The values of NOTIFY, followed by Trivet's own flags. NotifyNever excludes the other NOTIFY
// values. Apply only stores them.
const (
	NotifyNever Notify = 1 << iota
	NotifySuccess
	NotifyFailure
	NotifyDelay
	// NotifyPostmaster, with NotifyNever, sends reports to the postmaster in place of the sender.
	NotifyPostmaster

	flagMailbox // see [QueueRecipient.Mailbox]
	flagJunk    // see [QueueRecipient.Junk]

	// NotifyMissing marks a local target that did not exist. It is queued only to be reported.
	NotifyMissing
)

// Reports returns n without the flags that concern one recipient alone.
func (n Notify) Reports() Notify { return n &^ (flagMailbox | flagJunk) }

// Wants reports whether the sender wants reports of kind k.
func (n Notify) Wants(k Notify) bool {
	if n == 0 {
		n = NotifyFailure | NotifyDelay
	}
	return n&k != 0 && n&NotifyNever == 0
}

// Outbound is the part of a [Delivery] that goes to other systems.
type Outbound struct {
	Sender     string // reverse path; the null sender gets no reports
	EnvelopeID string // ENVID as received (xtext); empty: none
	Return     ReturnKind
	UTF8       bool      // needs SMTPUTF8 (RFC 6531)
	EightBit   bool      // BODY=8BITMIME: the content has bytes above 127
	RequireTLS bool      // REQUIRETLS (RFC 8689)
	TLSNo      bool      // "TLS-Required: No" (RFC 8689 section 5): ignore TLS policies
	Subscribed bool      // list mail: each member gets a personal unsubscribe link
	Account    int64     // submitter; 0 for forwarded or generated mail
	NotBefore  time.Time // earliest first attempt; zero means now
	Recipients []OutboundRecipient
	// OwnReturnPath gives other servers a subaddress of Sender that names the trace.
	OwnReturnPath bool

	kept bool // see [Overflow]
}

// OutboundRecipient is a recipient to be queued.
type OutboundRecipient struct {
	Address  string // as it goes into RCPT TO, without the angle brackets
	Original string // ORCPT as received, with its type: "rfc822;bob@example.org"; empty: none
	Notify   Notify
	// Delivered marks a local recipient that this same delivery serves. It is listed only for a
	// success notification (RFC 3461 section 5.2.3), and omitted unless Notify requests one.
	Delivered bool
	// For is the local address that forwards a submitted message to this recipient, if any.
	For string
	// Hold, unless it is zero, keeps the copy from being queued.
	Hold held.Hold
	// Refusal, unless it is empty, is the SMTP reply with which the recipient has already failed: the queue
	// only reports that. Junk says that a copy which is kept after a failure belongs in Junk.
	Refusal string
	Junk    bool
}

// Trail describes how a message arrived. It starts the trace that `trivet trace` shows.
type Trail struct {
	ID     string // as in the SMTP reply and the Received field
	Node   string // the node that accepted the message
	Sender string // reverse path
	Remote string // client address; empty for generated mail
	// Via holds the protocol, cipher and login: "ESMTPSA TLS_AES_128_GCM_SHA256 alice@example.org".
	Via     string
	Verdict string // authentication results: "spf=pass dkim=pass dmarc=pass"

	// These fields let a trace be found by the addresses that the sender knows.
	Origin string   // original sender, if Sender was rewritten
	For    string   // the local address that forwards this copy, if any
	To     []string // recipients as given, if any of them expands to others
}

// QueueState is the delivery state of a queued recipient.
type QueueState uint8

// The states of a recipient. StateSent and StateFailed are visible only while a report is pending
// or the recipient is listed as a possible duplicate.
const (
	StateDue    QueueState = iota // waiting for the next attempt
	StateLeased                   // being tried by a node
	StateHeld                     // held by an administrator
	StateSent                     // accepted by the remote server
	StateFailed                   // failed permanently
)

var queueStateNames = [...]string{"due", "leased", "held", "sent", "failed"}

func (s QueueState) String() string {
	if int(s) < len(queueStateNames) {
		return queueStateNames[s]
	}
	return "unknown"
}

// MarshalText implements encoding.TextMarshaler.
func (s QueueState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *QueueState) UnmarshalText(text []byte) error {
	for i, name := range queueStateNames {
		if name == string(text) {
			*s = QueueState(i)
			return nil
		}
	}

	return engine.Fail("read state "+engine.Quote(string(text)), engine.KindInvalid,
		"the state of queued mail must be due, leased, held, sent or failed")
}

// Notice is the set of delivery status notifications due for a recipient.
type Notice uint8

// The kinds of notification (the actions of RFC 3464 section 2.3.3).
const (
	NoticeFailed    Notice = 1 << iota // failed permanently
	NoticeDelayed                      // still being tried
	NoticeRelayed                      // relayed to a server without DSN support
	NoticeDelivered                    // stored in a local mailbox
)

// QueueMessage is a message with remote recipients.
type QueueMessage struct {
	ID      int64  `json:"id"`
	TraceID string `json:"trace_id"`
	// MessageID identifies the content for [engine.Engine.OpenBody]. It is 0 once finished.
	MessageID  int64     `json:"-"`
	Sender     string    `json:"sender"`
	EnvelopeID string    `json:"envelope_id,omitempty"`
	Size       int64     `json:"size"`
	Created    time.Time `json:"created"`
	Pending    int       `json:"pending"` // recipients that are not done
	Account    int64     `json:"-"`

	Return     ReturnKind `json:"-"`
	UTF8       bool       `json:"smtputf8,omitempty"`
	EightBit   bool       `json:"eightbit,omitempty"`
	RequireTLS bool       `json:"requiretls,omitempty"`
	TLSNo      bool       `json:"tls_required_no,omitempty"`
	Subscribed bool       `json:"subscribed,omitempty"`

	OwnReturnPath bool    `json:"-"` // see [Outbound]
	Kept          bool    `json:"-"` // see [Overflow]
	Custody       Custody `json:"-"` // set only by [Store.QueueMessage]
}

// QueueRecipient is one recipient of a [QueueMessage].
type QueueRecipient struct {
	ID       int64      `json:"id"`
	QueueID  int64      `json:"queue_id"`
	Address  string     `json:"address"`
	Domain   string     `json:"domain"` // the destination: a domain, or a literal in brackets
	Original string     `json:"original,omitempty"`
	Notify   Notify     `json:"-"`
	State    QueueState `json:"state"`
	Attempts int        `json:"attempts"`
	Next     time.Time  `json:"next"`
	Lease    uint64     `json:"lease,omitempty"` // token
	Notice   Notice     `json:"-"`
	Told     Notice     `json:"-"`
	// MaybeDuplicate reports that the remote server may have received the message twice.
	MaybeDuplicate bool      `json:"maybe_duplicate"`
	Attempted      time.Time `json:"attempted,omitzero"`
	Node           string    `json:"node,omitempty"`   // node of the last attempt
	Remote         string    `json:"remote,omitempty"` // host of the last attempt
	Reply          string    `json:"reply,omitempty"`  // last SMTP reply
}

// QueueOutcome is the outcome of a delivery attempt.
type QueueOutcome uint8

// The outcomes. OutcomeReleased returns a recipient to the queue without an attempt.
const (
	OutcomeReleased QueueOutcome = iota
	OutcomeSent
	OutcomeDeferred
	OutcomeFailed
)

// QueueResult is the outcome for one recipient.
type QueueResult struct {
	Recipient int64        `cbor:"1,keyasint"`
	Token     uint64       `cbor:"2,keyasint"` // lease of the attempt
	Outcome   QueueOutcome `cbor:"3,keyasint"`
	At        int64        `cbor:"4,keyasint"` // Unix milliseconds
	// Next is the time of the next attempt after a deferral, in Unix milliseconds.
	Next   int64  `cbor:"5,keyasint,omitempty"`
	Notice Notice `cbor:"6,keyasint,omitempty"` // notification to send
	Remote string `cbor:"7,keyasint,omitempty"`
	Reply  string `cbor:"8,keyasint,omitempty"`
	// Doubtful reports that the connection broke after the whole message was sent but before the
	// reply, so the remote server may have accepted it.
	Doubtful bool `cbor:"9,keyasint,omitempty"`
	// Command and Verdict describe a permanent refusal.
	Command bounce.Command `cbor:"10,keyasint,omitempty"`
	Verdict bounce.Verdict `cbor:"11,keyasint,omitempty"`
}
