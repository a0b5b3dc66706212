package scripts

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/sieve"
	"trivet/storage/mailbox"
)

// causes lists the verbs that can explain a delivery in its trace, the most telling first.
var causes = []struct {
	verb  sieve.Verb
	cause string
}{
	{sieve.FileInto, mailtrace.CauseScript}, {sieve.Keep, mailtrace.CauseScriptKeep},
	{sieve.Reject, mailtrace.CauseScriptReject}, {sieve.Redirect, mailtrace.CauseScriptRedirect},
	{sieve.Discard, mailtrace.CauseScriptDiscard},
}

func newPlan(account int64, actions []sieve.Action) *Plan {
	for _, c := range causes {
		for _, a := range actions {
			if a.Verb == c.verb {
				return &Plan{Account: account, Cause: c.cause, Script: a.Script, Line: a.Line}
			}
		}
	}
	panic("scripts: an outcome neither stores a message nor disposes of it")
}

// resolve adds a script's outcome to d, and replaces the targets of its actions by the folders and
// addresses that they mean. An action whose target does not exist becomes a keep.
func (a *account) resolve(d *Decision, o sieve.Outcome, in sieve.Input) error {
	d.Plan, d.Header = newPlan(a.id, o.Actions), o.Header
	for _, t := range o.Tracked {
		d.Marks = append(d.Marks, Mark{Account: a.id, Key: t.Key, Lifetime: t.Lifetime})
	}
	var firstFailure *sieve.Error
	var kept []Copy
	for i := range o.Actions {
		action := &o.Actions[i]
		failure, err := scriptFailure(a.resolveAction(d, action))
		if err != nil {
			return err
		}
		if firstFailure = cmp.Or(firstFailure, failure); failure != nil || action.Verb == sieve.Keep {
			kept = append(kept, d.defaultCopy().withFlags(action.Flags))
		}
	}
	d.Plan.Copies = append(d.Plan.Copies, kept...)
	if firstFailure != nil {
		d.Fail(firstFailure)
	}
	if len(d.Plan.Copies) < 2 {
		return nil
	}
	return a.mergeCopies(d.Plan, in)
}

// scriptFailure separates a failure of the script from other errors.
func scriptFailure(err error) (*sieve.Error, error) {
	if failure, ok := errors.AsType[*sieve.Error](err); ok {
		return failure, nil
	}
	return nil, err
}

func (a *account) resolveAction(d *Decision, action *sieve.Action) (err error) {
	switch action.Verb {
	case sieve.Keep, sieve.Discard:
		return nil
	case sieve.FileInto:
		return a.fileInto(d, action)
	case sieve.Redirect, sieve.Notify:
		if action.Target, err = a.recipient(*action); err != nil {
			return err
		}
	}
	d.Sends = append(d.Sends, *action)
	return nil
}

func (a *account) fileInto(d *Decision, action *sieve.Action) error {
	f, err := a.folder(sieve.Mailbox{ID: action.MailboxID}, sieve.Mailbox{Use: action.SpecialUse},
		sieve.Mailbox{Name: action.Target})
	if f.id == 0 && err == nil && !action.Create {
		f, err = a.folder(sieve.Mailbox{Use: string(usualNames[strings.ToLower(action.Target)])})
	}
	c := d.defaultCopy().withFlags(action.Flags)
	switch {
	case err != nil:
		return err
	case f.id != 0:
		c.Mailbox, action.Target = f.id, f.name
	case !action.Create:
		return action.Failure("there is no folder %.200q; create it, or use fileinto :create", action.Target)
	default:
		if c.Create, err = newName(action.Target); err != nil {
			return action.Failure("%v", err)
		}
		c.Use, action.Target = usualNames[strings.ToLower(strings.TrimPrefix(action.SpecialUse, `\`))], c.Create
	}
	d.Plan.Copies = append(d.Plan.Copies, c)
	return nil
}

// mergeCopies leaves one copy for each mailbox (RFC 5228 section 2.10.3), and checks that they fit.
func (a *account) mergeCopies(p *Plan, in sieve.Input) error {
	var junk sieve.Mailbox
	if in.Spam.Junk {
		junk.Use = string(mailbox.UseJunk)
	}
	standard, err := a.folder(junk, sieve.Mailbox{Name: mailbox.Inbox})
	var merged []Copy
	for _, c := range p.Copies {
		i := slices.IndexFunc(merged, func(m Copy) bool {
			return m.Create == c.Create && cmp.Or(m.Mailbox, standard.id) == cmp.Or(c.Mailbox, standard.id)
		})
		if i < 0 {
			merged = append(merged, c)
		} else {
			merged[i] = merged[i].withFlags(c.Flags.Names(strings.Fields(c.Keywords)))
		}
	}
	if p.Copies = merged; len(merged) == 1 || err != nil {
		return err
	}
	if fits, err := a.fits(len(merged), in.Message.Size); fits || err != nil {
		return err
	}
	return &sieve.Error{Script: p.Script, Line: p.Line,
		Text: "the quota does not allow several copies of the message; delete some mail"}
}
