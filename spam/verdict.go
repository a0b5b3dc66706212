package spam

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Reason is one piece of evidence that a message is spam or ham.
type Reason struct {
	// Name is a stable identifier of lower-case words joined by dots, such as "dnsbl.ip" or
	// "classifier". Users rely on it in headers and SQL.
	Name   string  `json:"name"`
	Points float64 `json:"points"` // log-odds; positive means spam
	Text   string  `json:"text"`   // explanation for users; truncated to [MaxText] bytes
}

// Limits of a stored verdict.
const (
	MaxReasons   = 32  // per message and account; the weakest are dropped
	MaxText      = 300 // bytes
	MaxPoints    = 20  // per reason, since no evidence is certain
	maxNameBytes = 60
)

// Action says how to handle a message for one recipient.
type Action uint8

// The actions, the mildest first.
const (
	Accept Action = iota // deliver to INBOX
	Junk                 // deliver to Junk
	Defer                // 4xx at the end of DATA
	Reject               // 5xx at the end of DATA
)

var actionNames = [...]string{"accept", "junk", "defer", "reject"}

func (a Action) String() string {
	if int(a) < len(actionNames) {
		return actionNames[a]
	}
	return "unknown"
}

// MarshalText implements encoding.TextMarshaler.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Action) UnmarshalText(text []byte) error {
	for i, name := range actionNames {
		if name == string(text) {
			*a = Action(i)
			return nil
		}
	}
	return fmt.Errorf("unknown spam action %q", text)
}

// Verdict is the action on a message for one recipient, with its reasons.
type Verdict struct {
	Recipient   Recipient `json:"-"`
	Points      float64   `json:"points"`      // sum of all reasons
	Probability float64   `json:"probability"` // probability that the message is spam
	Threshold   float64   `json:"threshold"`   // the probability from which it goes to Junk
	Action      Action    `json:"action"`
	Reasons     []Reason  `json:"reasons"` // strongest first, whether positive or negative
	// Reply is the SMTP reply text for a rejected or deferred message. If empty, a default is used.
	Reply string `json:"reply,omitempty"`
	// Had means that the recipient already received this message from an earlier attempt. If all
	// recipients did, it is accepted but not delivered again.
	Had bool `json:"-"`
	// Monitored is the action that would have been taken, in monitor mode.
	Monitored Action `json:"monitored,omitempty"`
	// HoldJunk is that of the recipient's policy.
	HoldJunk bool `json:"-"`
	// Unfiltered means that this policy puts nothing into Junk.
	Unfiltered bool `json:"-"`

	shared    []Reason // the reasons common to all recipients
	common    float64  // the points of shared
	condemned bool     // by a decision that does not depend on the recipient
	findings  *findings
}

// Blame returns the name of the strongest reason against the message, or "". The sender sees it, so
// reasons from [Personal] checks are excluded.
func (v Verdict) Blame() string {
	for _, r := range v.Reasons {
		if r.Points > 0 && slices.ContainsFunc(v.shared, func(s Reason) bool { return s.Name == r.Name }) {
			return r.Name
		}
	}
	return ""
}

// Probability converts points (log-odds) to a spam probability.
func Probability(points float64) float64 { return 1 / (1 + math.Exp(-points)) }

// Points is the inverse of [Probability], within ±[MaxPoints].
func Points(probability float64) float64 {
	p := math.Log(probability / (1 - probability))
	return max(-MaxPoints, min(MaxPoints, p))
}

// Policy maps spam probabilities to actions. Each threshold is the lowest probability for its
// action. A threshold of 1 or more disables the action.
type Policy struct {
	Off    bool    // do not score mail
	Junk   float64 // the account's training may raise it, see [Verdict.Threshold]
	Defer  float64
	Reject float64

	HoldJunk bool // junk is not passed on to other servers
}

// DefaultPolicy returns the policy that applies unless another is configured.
func DefaultPolicy() Policy { return Policy{Junk: 0.9, Defer: 1, Reject: 0.999} }

// prefersRefusal reports whether p refuses more mail than the default, or has no Junk to use instead.
func (p Policy) prefersRefusal() bool {
	return p.Reject < DefaultPolicy().Reject || p.Defer < 1 || p.Junk >= 1
}

// action returns the action for a probability. Rejecting and deferring use withoutContent, which
// excludes the spam points of a model that is not mature.
func (p Policy) action(probability, withoutContent, threshold float64) Action {
	switch {
	case withoutContent >= p.Reject && p.Reject < 1:
		return Reject
	case withoutContent >= p.Defer && p.Defer < 1:
		return Defer
	case probability >= threshold && p.Junk < 1:
		return Junk
	}
	return Accept
}

// FieldStatus is the header field that shows a verdict, in the form of SpamAssassin, which mail
// clients and Sieve scripts know.
const FieldStatus = "X-Spam-Status"

// Status returns the X-Spam-Status field for a message with these verdicts. The message is stored
// once, so with several recipients the field omits the points of accounts' own models and of
// [Personal] checks. For junk, an account's forward is no second recipient.
func Status(verdicts []Verdict) string {
	if len(verdicts) == 0 {
		return ""
	}

	v := verdicts[0]
	if len(verdicts) > 1 && !isForwardedJunk(verdicts) {
		// A recipient whose filter is off has fewer reasons.
		v = slices.MaxFunc(verdicts, func(a, b Verdict) int { return len(a.shared) - len(b.shared) })
		v = Verdict{Points: v.common, Reasons: v.shared, Probability: Probability(v.common), Threshold: DefaultPolicy().Junk}
		if v.Probability >= v.Threshold || slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.condemned }) {
			v.Action = Junk
		}
	}

	b := strings.Builder{}
	b.WriteString(FieldStatus + ": ")
	if v.Action == Accept && v.Monitored == Accept {
		b.WriteString("No")
	} else {
		b.WriteString("Yes")
	}

	fmt.Fprintf(&b, ", score=%.1f required=%.1f\r\n\tprobability=%.3f", v.Points, Points(v.Threshold), v.Probability)
	if len(v.Reasons) > 0 {
		b.WriteString(" tests=")
	}

	for i, r := range v.Reasons {
		if i > 0 {
			b.WriteString(",\r\n\t")
		}
		fmt.Fprintf(&b, "%s=%.1f", r.Name, r.Points)
	}

	b.WriteString("\r\n")
	return b.String()
}

// isForwardedJunk reports whether the verdicts are only those for an account and its forward, and the account
// does not accept the message.
func isForwardedJunk(verdicts []Verdict) bool {
	own := verdicts[0]
	return len(verdicts) == 2 && own.Recipient.Account != 0 && max(own.Action, own.Monitored) != Accept &&
		verdicts[1].Recipient == Recipient{Address: own.Recipient.Address}
}

// clean sanitises and truncates a reason for storage.
func (r Reason) clean() Reason {
	r.Name = strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-' {
			return c
		}
		return '_'
	}, r.Name[:min(len(r.Name), maxNameBytes)])

	r.Text = strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(r.Text[:min(len(r.Text), MaxText)], "?"))

	if math.IsNaN(r.Points) {
		r.Points = 0
	}

	r.Points = max(-MaxPoints, min(MaxPoints, r.Points))
	return r
}
