package queue

import (
	"context"
	"slices"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

// Scripts returns the part of the state that filters deliveries.
func (s *Store) Scripts() *scripts.Store { return s.scripts }

// decide returns the deliveries with Decisions. For those that have none, such as login links, rules
// and scripts only choose mailboxes and flags.
func (s *Store) decide(ctx context.Context, all []Delivery) ([]Delivery, error) {
	all = slices.Clone(all)
	for i := range all {
		if d := &all[i]; d.Decisions == nil {
			in := d.incoming()
			for _, account := range d.accounts() {
				decision, err := s.decideFor(ctx, d, in, account)
				if err != nil {
					return nil, err
				}
				d.Decisions = append(d.Decisions, decision)
			}
		}
	}
	return all, nil
}

// decideFor runs an account's filters on d, or returns the decision that was saved when the copy had
// to wait for a full mailbox. Nothing is sent from here, so the message is kept unless a script
// discards it.
func (s *Store) decideFor(
	ctx context.Context, d *Delivery, in *scripts.Incoming, account int64,
) (scripts.Decision, error) {
	if d.Trail != nil && d.Trail.Via == ViaQueue {
		if decision, found, err := s.scripts.Postponed(ctx, account, d.Content); found || err != nil {
			return decision, err
		}
	}

	to := scripts.Recipient{Account: account, Spam: sieve.Spam{Junk: d.Junk || spam.JunkFor(d.Verdicts, account)}}
	if len(d.Route) > 0 {
		to.To = envelope.Quote(d.Route[0].Address)
		to.Written = []string{to.To}
	}

	decision, err := s.scripts.Decide(ctx, in, to)
	if err == nil && d.Unforwardable {
		err = s.scripts.KeepUnforwardable(ctx, &decision)
	}
	if decision.Plan != nil && decision.Plan.Cause != mailtrace.CauseScriptDiscard {
		decision.Keep()
	}
	return decision, err
}

// incoming returns the message as input for rules and scripts.
func (d *Delivery) incoming() *scripts.Incoming {
	c := d.Content
	return &scripts.Incoming{Summary: c.Message(), Read: func() sieve.Input {
		in := sieve.Input{Now: d.Received, Message: &sieve.Message{
			Header: c.Header(), Size: c.Size(), Root: c.Message().Root, Content: c}}
		if d.Trail != nil {
			in.From = d.Trail.Sender
		}
		return in
	}}
}

// accounts returns the sorted, distinct recipients.
func (d *Delivery) accounts() []int64 {
	accounts := slices.Clone(d.Recipients)
	slices.Sort(accounts)
	return slices.Compact(accounts)
}

// copiesFor returns how many copies an account stores.
func (d *Delivery) copiesFor(account int64) int64 {
	for i := range d.Decisions {
		if p := d.Decisions[i].Plan; p != nil && p.Account == account {
			return int64(len(p.Copies))
		}
	}
	return 1
}

// addDecisions encodes the decisions of d in its command.
func addDecisions(b *dispatch, d Delivery) {
	b.Marks = slices.Clone(d.Marks)
	for _, decision := range d.Decisions {
		b.Marks = append(b.Marks, decision.Marks...)
		_, storedNow := slices.BinarySearch(b.Accounts, decision.Account)
		switch {
		case decision.Plan != nil && storedNow:
			b.Plans = append(b.Plans, *decision.Plan)
		case !storedNow:
			b.Marks = append(b.Marks, decision.Postpone(d.Content))
		case decision.Filing.Account != 0:
			b.Filings = append(b.Filings, decision.Filing)
		}
	}
}

// withMarksLast moves the marks of all decisions to the last delivery. If the deliveries are stored one
// by one and an error interrupts that, scripts must not take the retry for a duplicate.
func withMarksLast(all []Delivery) []Delivery {
	if len(all) < 2 {
		return all
	}

	all = slices.Clone(all)
	last := &all[len(all)-1]
	last.Marks = slices.Clone(last.Marks)
	for i := range all {
		decisions := slices.Clone(all[i].Decisions)
		for j := range decisions {
			last.Marks = append(last.Marks, decisions[j].Marks...)
			decisions[j].Marks = nil
		}
		all[i].Decisions = decisions
	}
	return all
}

// references returns the number of references that the command makes to its content.
func (b *dispatch) references() int {
	n := len(b.Accounts) + len(b.Held)
	for _, p := range b.Plans {
		n += len(p.Copies) - 1
	}

	if b.Outbound != nil {
		n++
	}
	return n
}

// store adds the message to an account, and returns where its first copy went.
func (b *dispatch) store(t *engine.Tx, message, account int64) (placed placement, err error) {
	placed.account = account
	junk := b.Junk || spam.JunkFor(b.Verdicts, account)
	if placed.to, placed.filing, err = mailbox.Landing(t, account, junk, b.Filings); err != nil {
		return placed, err
	}
	if i := slices.IndexFunc(b.Plans, func(p scripts.Plan) bool { return p.Account == account }); i >= 0 {
		return b.storePlanned(t, message, b.Plans[i], placed.to)
	}

	if err := b.charge(t, account); err != nil {
		return placed, err
	}
	placed.uid, err = mailbox.AddItem(t, placed.to, b.item(message, placed.filing.Flags, placed.filing.Keywords))
	return placed, err
}

// storePlanned is store for an account whose script has run. standard is the mailbox for keep.
func (b *dispatch) storePlanned(
	t *engine.Tx, message int64, p scripts.Plan, standard mailbox.Target,
) (placement, error) {
	placed := placement{account: p.Account, scriptCause: p.Cause,
		filing: mailbox.Filing{Filter: p.Script, Position: p.Line}}

	// Archives skip drafts. A script must not keep mail out of them in either way.
	if len(p.Copies) == 0 || p.Copies[0].Flags&mailbox.FlagDraft != 0 {
		if err := engine.Emit(t, mailbox.Added{Account: p.Account, Message: message}); err != nil {
			return placed, err
		}
	}

	for i, c := range p.Copies {
		to, uid, err := b.addCopy(t, p.Account, c, standard, b.item(message, c.Flags, c.Keywords))
		if err != nil {
			return placed, err
		}

		if i == 0 {
			placed.to = to
			placed.uid = uid
		}
		if c.Mailbox != 0 && to.ID != c.Mailbox || c.Create != "" && to == standard {
			placed.scriptCause = mailtrace.CauseScriptFailed
		}
	}
	return placed, nil
}

// addCopy stores a copy in its mailbox, or in standard if it names none or that has been deleted.
func (b *dispatch) addCopy(
	t *engine.Tx, account int64, c scripts.Copy, standard mailbox.Target, item mailbox.NewItem,
) (to mailbox.Target, uid int64, err error) {
	if err := b.charge(t, account); err != nil {
		return to, 0, err
	}

	to.ID, err = c.Destination(t, account)
	if err != nil {
		return to, 0, err
	}

	if to.ID != 0 {
		if uid, err = mailbox.AddItem(t, to, item); engine.KindOf(err) != engine.KindNotFound {
			return to, uid, err
		}
	}

	uid, err = mailbox.AddItem(t, standard, item)
	return standard, uid, err
}

func (b *dispatch) item(message int64, flags mailbox.Flags, keywords string) mailbox.NewItem {
	return mailbox.NewItem{Message: message, Size: b.Content.Size, Flags: flags, Keywords: keywords,
		Date: b.Date, Zone: b.Zone}
}
