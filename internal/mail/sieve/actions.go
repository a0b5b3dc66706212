package sieve

import (
	"fmt"
	"net/mail"
	"strings"
	"time"
)

// verbLimits gives how often a run may use a verb, where that is less than maxActions.
var verbLimits = map[Verb]int{Redirect: MaxRedirects, Notify: maxNotifications, Vacation: 1, Reject: 1}

// validUTF8 repairs text from variables, where '?' may have captured part of a character.
func validUTF8(s string) string { return strings.ToValidUTF8(s, "\ufffd") }

// add records an action, unless it repeats an earlier one.
func (r *run) add(a Action, cancelsKeep bool) {
	a.Script, a.Line, a.Target, a.Text = r.script, r.line, validUTF8(a.Target), validUTF8(a.Text)
	r.keepCanceled = r.keepCanceled || cancelsKeep
	r.spend(len(r.outcome.Actions))
	uses := 1
	for i := range r.outcome.Actions {
		switch earlier := &r.outcome.Actions[i]; {
		case a.repeats(earlier):
			earlier.Flags, earlier.Create = a.Flags, earlier.Create || a.Create // RFC 5232 section 3
			return
		case a.Verb == earlier.Verb:
			uses++
		case excludes(a.Verb, earlier.Verb), excludes(earlier.Verb, a.Verb):
			r.fail("%s cannot be combined with the %s in line %d", a.Verb, earlier.Verb, earlier.Line)
		}
	}
	if limit := verbLimits[a.Verb]; limit > 0 && uses > limit {
		r.fail("too many %s actions for one message; the limit is %d", a.Verb, limit)
	}
	if r.outcome.Actions = append(r.outcome.Actions, a); len(r.outcome.Actions) > maxActions {
		r.fail("too many actions for one message; the limit is %d", maxActions)
	}
}

func (a *Action) repeats(b *Action) bool {
	return a.Verb == b.Verb && a.Verb != Reject && a.Verb != Vacation && a.Target == b.Target &&
		a.MailboxID == b.MailboxID && a.SpecialUse == b.SpecialUse
}

// excludes reports whether a rules out b (RFC 5429 section 2.4).
func excludes(a, b Verb) bool { return a == Reject && b != Discard && b != Notify }

func keepCommand(c *call) command {
	flags := c.listOption(":flags")
	return func(r *run) {
		r.add(Action{Verb: Keep, Flags: r.flags(flags)}, true)
		r.noteHeader()
	}
}

func discardCommand(*call) command {
	return func(r *run) { r.add(Action{Verb: Discard}, true) }
}

func fileintoCommand(c *call) command {
	copies, create, flags := c.has(":copy"), c.has(":create"), c.listOption(":flags")
	id, use, name := c.option(":mailboxid"), c.option(":specialuse"), c.text("the name of a folder")
	return func(r *run) {
		r.add(Action{Verb: FileInto, Target: r.expand(name), Flags: r.flags(flags), Create: create,
			MailboxID: r.expand(id), SpecialUse: r.expand(use)}, !copies)
		r.noteHeader()
	}
}

// parseAddress returns an address without its display name, as it is written in an envelope.
func parseAddress(s string) (string, error) {
	a, err := mail.ParseAddress(s)
	if err != nil || len(a.Address) > 254 {
		return "", fmt.Errorf("%.80q is not a valid mail address", s)
	}
	a.Name = ""
	return strings.Trim(a.String(), "<>"), nil
}

// parseSender checks the value of :from, which may be empty.
func parseSender(s string) (_ string, err error) {
	if s != "" {
		_, err = parseAddress(s)
	}
	return s, err
}

func redirectCommand(c *call) command {
	copies, t := c.has(":copy"), c.text("an address")
	address := parsed(c, t, parseAddress)
	if t.isConstant() {
		c.recipients = append(c.recipients, address(nil))
	}
	return func(r *run) {
		r.add(Action{Verb: Redirect, Target: address(r), Computed: !t.isConstant()}, !copies)
	}
}

func rejectCommand(c *call) command {
	reason := c.text("a reason")
	return func(r *run) { r.add(Action{Verb: Reject, Text: r.expand(reason)}, true) }
}

// vacationCommand compiles vacation (RFC 5230 and 6131).
func vacationCommand(c *call) command {
	every := defaultInterval
	switch unit, a := c.oneOf(":days", ":seconds"); unit {
	case ":days":
		every = interval(max(a.number, 1), day)
	case ":seconds":
		c.need("vacation-seconds", unit)
		every = interval(a.number, time.Second)
	}
	subject, from, handle := c.option(":subject"), c.option(":from"), c.option(":handle")
	addresses, isMIME, reason := c.listOption(":addresses"), c.has(":mime"), c.text("a text")
	if handle.source == "" { // variables do not make it another reply
		handle.source = Digest(subject.source, from.source, reason.source, fmt.Sprint(isMIME))
	}
	sender := parsed(c, from, parseSender)
	return func(r *run) {
		r.add(Action{Verb: Vacation, Text: r.expand(reason), Mail: &Mail{
			From: sender(r), Subject: oneLine(r.expand(subject)), MIME: isMIME,
			Addresses: r.expandAll(addresses), Handle: r.expand(handle), Interval: every, AnswersShared: r.answersShared,
		}}, false)
	}
}
