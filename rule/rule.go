package rule

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Limits of one rule.
const (
	MaxText       = 200 // bytes of a name or a value
	MaxConditions = 50
	MaxActions    = 10
)

// Rule applies its actions to the messages that meet its condition.
type Rule struct {
	Name     string    `json:"name,omitempty"`
	Disabled bool      `json:"disabled,omitempty"`
	If       Condition `json:"if"`
	Then     []Action  `json:"then"`
}

// Test is the kind of a [Condition].
type Test string

// The tests. Texts are compared decoded and without regard to case.
const (
	AllOf    Test = "allof"
	AnyOf    Test = "anyof"
	Contains Test = "contains"
	Is       Test = "is" // the whole value; in an address field or List-Id also one address
	Exists   Test = "exists"
	Over     Test = "over"
	Under    Test = "under"
)

// Condition is a node of the tree.
type Condition struct {
	Test    Test        `json:"test"`
	Not     bool        `json:"not,omitempty"`
	Of      []Condition `json:"of,omitempty"`      // AllOf, AnyOf
	Headers []string    `json:"headers,omitempty"` // Contains, Is, Exists: any of these fields
	Value   string      `json:"value,omitempty"`   // Contains, Is
	Size    int64       `json:"size,omitempty"`    // Over, Under: bytes
}

// Verb is the kind of an [Action].
type Verb string

// The verbs.
const (
	FileInto Verb = "fileinto"
	Trash    Verb = "trash" // into the trash, as read
	Flag     Verb = "flag"
	MarkSeen Verb = "seen"
	Label    Verb = "label"
	Forward  Verb = "forward" // a copy
	Stop     Verb = "stop"    // later rules do not apply
)

// Action is one thing that a rule does.
type Action struct {
	Do      Verb   `json:"do"`
	Mailbox int64  `json:"mailbox,omitempty"` // FileInto
	Value   string `json:"value,omitempty"`   // Label: an IMAP keyword; Forward: an address
}

// Action returns the rule's first action with a verb, or the zero value.
func (r Rule) Action(do Verb) Action {
	for _, a := range r.Then {
		if a.Do == do {
			return a
		}
	}
	return Action{}
}

// Does reports whether the rule has an action with a verb.
func (r Rule) Does(do Verb) bool { return r.Action(do).Do == do }

// Check returns an error if the rule is invalid.
func (r Rule) Check() error {
	if !isLine(r.Name) {
		return errText
	}
	if len(r.Then) > MaxActions {
		return fmt.Errorf("a rule can have at most %d actions", MaxActions)
	}
	for _, a := range r.Then {
		switch a.Do {
		case FileInto, Trash, Flag, MarkSeen, Label, Forward, Stop:
		default:
			return fmt.Errorf("unknown action %q", a.Do)
		}
	}
	left := MaxConditions
	return r.If.check(&left)
}

var errText = fmt.Errorf("a text in a rule must be one line of 1 to %d bytes", MaxText)

func (c Condition) check(left *int) error {
	if *left--; *left < 0 {
		return fmt.Errorf("a rule can have at most %d conditions", MaxConditions)
	}
	switch c.Test {
	case AllOf, AnyOf:
		if len(c.Of) == 0 {
			return errors.New("a rule needs a condition")
		}
		for _, part := range c.Of {
			if err := part.check(left); err != nil {
				return err
			}
		}
	case Contains, Is, Exists:
		if len(c.Headers) == 0 || slices.ContainsFunc(c.Headers, badFieldName) {
			return errors.New("invalid header name; use one such as X-Mailer")
		}
		if c.Test != Exists && (c.Value == "" || !isLine(c.Value)) {
			return errText
		}
	case Over, Under:
	default:
		return fmt.Errorf("unknown test %q", c.Test)
	}
	return nil
}

func isLine(text string) bool {
	return len(text) <= MaxText && !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' })
}

func badFieldName(name string) bool {
	return name == "" || len(name) > MaxText ||
		strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || r == ':' })
}
