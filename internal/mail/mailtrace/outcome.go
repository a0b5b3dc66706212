package mailtrace

import (
	"regexp"
	"strings"

	"trivet/internal/mail/outage"
)

// State names the outcome of a message for one recipient.
type State string

// The states.
const (
	Delivered  State = "delivered"
	Filed      State = "filed" // a filter of the recipient chose the mailbox
	Junk       State = "junk"
	Discarded  State = "discarded" // the recipient's script stored no copy
	Forwarded  State = "forwarded"
	Queued     State = "queued"
	Held       State = "held"
	Sent       State = "sent"
	Bounced    State = "bounced"
	Dropped    State = "dropped"
	Greylisted State = "greylisted"
	Postponed  State = "postponed" // refused temporarily
	Refused    State = "refused"
)

// The causes of a local delivery to a mailbox. They are stored.
const (
	CauseRule      = "rule"
	CauseNoMailbox = "no-mailbox" // the rule names a mailbox that no longer exists
	CauseSpam      = "spam"
	CauseDMARC     = "dmarc"
	CauseReport    = "report" // a DMARC or TLS report that has been collected

	// These say why a forward of the account's rules was skipped.
	CauseRuleUnsent    = "rule-unsent"   // it would loop, nobody takes the message, or the account is disabled
	CauseUnforwardable = "unforwardable" // a login link, for example; also for scripts

	// These say why the verdict holds back a copy for another server.
	CauseHeldJunk  = "held-junk"
	CauseHeldVirus = "held-virus"

	// With these, Filter and Position are the name of a Sieve script and a line in it.
	CauseScript         = "script" // fileinto
	CauseScriptKeep     = "script-keep"
	CauseScriptDiscard  = "script-discard"
	CauseScriptRedirect = "script-redirect" // without keeping a copy
	CauseScriptReject   = "script-reject"
	CauseScriptUnsent   = "script-unsent" // kept, because it could not be redirected or rejected
	CauseScriptFailed   = "script-failed"
	CauseScriptEdited   = "script-edited" // not shown: the edited copy has its own outcome
)

// Outcome is the latest state of a message for one recipient.
type Outcome struct {
	Address string `json:"address"` // empty: refused before the sender named a recipient
	State   State  `json:"state"`
	Cause   string `json:"cause,omitempty"`

	Mailbox  string   `json:"mailbox,omitempty"`  // at delivery; empty: unknown or private
	Filter   string   `json:"filter,omitempty"`   // name of the filter that chose the mailbox
	Position int      `json:"position,omitempty"` // its number or line, from 1
	Reasons  []Reason `json:"reasons,omitempty"`  // of the spam filter, strongest first
	Now      Location `json:"now,omitzero"`

	ReleasedBy Releaser `json:"released_by,omitempty"` // set if the message was challenged

	Targets []string `json:"targets,omitempty"` // of a forward, as far as the viewer may see them
	Remote  string   `json:"remote,omitempty"`  // the server that accepted the message
	Reply   string   `json:"reply,omitempty"`   // the SMTP reply behind a failure

	// Text and Remedy are set by [Outcome.Explain].
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
}

// ReasonUnconfirmed names the reason that says why a list of allowed senders did not apply. Traces show it
// although it has no points.
const ReasonUnconfirmed = "sender.unconfirmed"

// Reason is a reason of a spam verdict.
type Reason struct {
	Name string `json:"name"`
	Text string `json:"text,omitempty"`
}

// Location says where a delivered message is at present. The zero value means unknown.
type Location struct {
	Gone      bool   `json:"gone,omitempty"`
	Mailbox   string `json:"mailbox,omitempty"`
	MailboxID int64  `json:"mailbox_id,omitempty"`
	UID       int64  `json:"uid,omitempty"`
}

// Severity returns "ok", "warn" or "fail".
func (o Outcome) Severity() string {
	switch o.State {
	case Delivered, Filed, Forwarded, Sent:
		return "ok"
	case Bounced, Dropped, Refused:
		return "fail"
	}
	return "warn"
}

// Stored returns the outcome of a local delivery with the given cause, which may be empty.
func Stored(address, mailbox, cause string) Outcome {
	o := Outcome{Address: address, State: Delivered, Mailbox: mailbox, Cause: cause}
	switch cause {
	case CauseRule, CauseScript, CauseReport:
		o.State = Filed
	case CauseRuleUnsent:
		if mailbox != "INBOX" && mailbox != "" {
			o.State = Filed
		}
	case CauseScriptDiscard, CauseScriptRedirect, CauseScriptReject:
		o.State = Discarded
	case CauseSpam, CauseDMARC:
		o.State = Junk
	}
	return o
}

// refusalCauses classifies Trivet's own SMTP replies by their first words. Status codes cannot do
// that: greylisting, spam, DMARC and challenges share x.7.1.
var refusalCauses = []struct{ prefix, cause string }{
	{"No such user here", "address"},
	{"Relaying denied", "relay"},
	{"Authentication required", "login"},
	{"Mailbox full", "full"},
	{"Message too large", "size"},
	{"Mail loop detected", "loop"},
	{"You may not send to this group", "group"},
	{"You may not send as ", "sender"},
	{"You have sent as much as you may", "limit"},
	{"Hourly recipient limit reached", "limit"},
	{"Refused by the policy of ", CauseDMARC},
	{"Rejected by the recipient's filter", "filter"},
	{"The recipient does not accept mail from this sender", "blocked"},
	{"Message has a virus", "virus"},
	{rejectedAsSpam, CauseSpam},
	{"Message deferred as suspected spam", CauseSpam},
	{"First contact from here", "greylist"},
	{"The recipient does not know you yet", CauseChallenge},
	{"Not enough storage", "server"},
	{"Temporary failure", "server"},
	{"A required check of the message", "server"},
	{"A DNS lookup for the DMARC check", "server"},
}

const rejectedAsSpam = "Message rejected as spam"

// Refusal returns the outcome of a message that this server refused with the given reply.
func Refusal(address, code, reply string) Outcome {
	o := Outcome{Address: address, State: Refused, Cause: "other", Reply: code + " " + reply}
	if strings.HasPrefix(code, "4") {
		o.State = Postponed
	}
	for _, r := range refusalCauses {
		if strings.HasPrefix(reply, r.prefix) {
			o.Cause = r.cause
		}
	}
	if name, ok := strings.CutPrefix(reply, rejectedAsSpam+": "); ok {
		o.Reasons = []Reason{{Name: name}}
	}
	switch o.Cause {
	case "greylist":
		o.State = Greylisted
	case CauseChallenge:
		o.Reply = "" // it contains the link that releases the message
	}
	return o
}

// failureCauses classifies the replies that the queue records, mostly by RFC 3463.
var failureCauses = []struct {
	reply *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`^not delivered in time`), "expired"},
	{regexp.MustCompile(`^\d+[ -]5\.(1\.([1236]|10)|2\.1)\b`), "address"},
	{regexp.MustCompile(`^\d+[ -][45]\.2\.2\b`), "full"},
	{regexp.MustCompile(`^\d+[ -]5\.(2\.3|3\.4)\b`), "size"},
	{regexp.MustCompile(`^\d+[ -]5\.7\.`), "policy"},
}

// The causes that lie in this machine's network.
const (
	causePortBlocked = "port-blocked"
	causeNoIPv4      = "no-ipv4"
)

var outageCauses = map[outage.Fault]string{outage.PortBlocked: causePortBlocked, outage.NoIPv4: causeNoIPv4}

// Failure returns the outcome of a failed delivery attempt. state is Queued or Bounced.
func Failure(address string, state State, reply string) Outcome {
	o := Outcome{Address: address, State: state, Cause: "other", Reply: reply}
	if state == Queued {
		o.Cause = "attempt"
	}
	for _, f := range failureCauses {
		if f.reply.MatchString(reply) {
			o.Cause = f.cause
		}
	}
	if cause, ours := outageCauses[outage.Of(reply)]; ours && state == Queued {
		o.Cause = cause
	}
	return o
}
