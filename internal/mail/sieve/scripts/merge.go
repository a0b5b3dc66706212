package scripts

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/sieve"
	"trivet/storage/mailbox"
)

// Merge combines the decisions of a script for several addresses of one account, so that each mailbox
// gets one copy. It returns a decision for each distinct header that is stored, or one if none is.
func (s *Store) Merge(ctx context.Context, in *Incoming, to Recipient, all []Decision) ([]Decision, error) {
	if len(all) == 1 {
		return all, nil
	}
	var plans []*Plan
	for _, d := range all {
		plans = append(plans, d.Plan)
	}
	input := in.forScripts()
	input.Spam = to.Spam
	a := &account{store: s, ctx: ctx, id: to.Account}
	failure, err := scriptFailure(a.mergeCopies(input, plans...))
	if failure != nil {
		for _, p := range plans {
			p.Copies = nil
		}
		all[0].Fail(failure)
	}
	return joinByHeader(all), err
}

func joinByHeader(all []Decision) (joined []Decision) {
	for _, d := range all {
		i := slices.IndexFunc(joined, func(other Decision) bool {
			return len(d.Plan.Copies) == 0 || len(other.Plan.Copies) == 0 || bytes.Equal(d.Header, other.Header)
		})
		if i < 0 {
			joined = append(joined, d)
		} else {
			joined[i].Join(d)
		}
	}
	return joined
}

// Join adds the script's decision for another address, whose copies must be for other mailboxes. The
// result rejects the message only if both do.
func (d *Decision) Join(other Decision) {
	if len(d.Plan.Copies) == 0 && len(other.Plan.Copies) > 0 { // the trace explains the first copy
		*d, other = other, *d
	}
	accepted := d.Rejection() == nil || other.Rejection() == nil
	d.Sends = slices.Concat(d.Sends, other.Sends)
	if accepted {
		d.Sends = slices.DeleteFunc(d.Sends, isReject)
	}
	d.Plan.Copies = append(d.Plan.Copies, other.Plan.Copies...)
	d.Failure = cmp.Or(d.Failure, other.Failure)
	for _, m := range other.Marks {
		if !slices.Contains(d.Marks, m) {
			d.Marks = append(d.Marks, m)
		}
	}
}

// mergeCopies leaves one copy for each mailbox (RFC 5228 section 2.10.3), in the first plan that has
// one, and checks that the copies fit.
func (a *account) mergeCopies(in sieve.Input, plans ...*Plan) error {
	if len(plans) == 1 && len(plans[0].Copies) < 2 {
		return nil
	}
	var junk sieve.Mailbox
	if in.Spam.Junk {
		junk.Use = string(mailbox.UseJunk)
	}
	standard, err := a.folder(junk, sieve.Mailbox{Name: mailbox.Inbox})
	if err != nil {
		return err
	}
	kept := map[folder]*Copy{}
	for _, p := range plans {
		merged := p.Copies[:0]
		for _, c := range p.Copies {
			f := folder{id: cmp.Or(c.Mailbox, standard.id), name: c.Create}
			if first := kept[f]; first != nil {
				*first = first.withFlags(c.Flags.Names(strings.Fields(c.Keywords)))
			} else {
				merged = append(merged, c)
				kept[f] = &merged[len(merged)-1]
			}
		}
		p.Copies = merged
	}
	return a.checkQuota(plans[0], len(kept), in.Message.Size)
}

// checkQuota fails the script of a plan if several copies do not fit. One copy can wait for space.
func (a *account) checkQuota(p *Plan, copies int, size int64) error {
	if copies < 2 {
		return nil
	}
	if fits, err := a.fits(copies, size); fits || err != nil {
		return err
	}
	return &sieve.Error{Script: p.Script, Line: max(p.Line, 1),
		Text: "the quota does not allow several copies of the message; delete some mail"}
}
