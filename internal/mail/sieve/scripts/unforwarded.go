package scripts

import (
	"context"
	"slices"

	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/sieve"
	"trivet/storage/mailbox"
)

// KeepUnforwarded changes a decision whose redirect was skipped, so that the message is stored, and not in
// Trash. Its owner has meant to delete a message that somebody else has got.
func (s *Store) KeepUnforwarded(ctx context.Context, d *Decision, skipped sieve.Action) error {
	uses, err := s.specialUses(ctx, d.Account)
	if err != nil {
		return err
	}

	byRules := d.Plan == nil
	copies := d.copies()
	kept := slices.DeleteFunc(slices.Clone(copies), func(c Copy) bool { return c.use(uses) == mailbox.UseTrash })
	if !byRules && len(kept) == len(copies) && len(kept) > 0 {
		return nil
	}

	if len(kept) == 0 {
		kept = []Copy{d.defaultCopy()}
		if len(copies) > 0 {
			kept[0].Flags &^= mailbox.FlagSeen
		}
	}

	switch {
	case d.Failure != nil:
		d.Plan.Copies = kept
	case skipped.Script == "":
		d.Plan = &Plan{d.Account, kept, mailtrace.CauseRuleUnsent, d.Filing.Filter, d.Filing.Position}
	default:
		d.Plan = &Plan{d.Account, kept, mailtrace.CauseScriptUnsent, skipped.Script, skipped.Line}
	}
	return nil
}

// KeepUnforwardable is KeepUnforwarded for all redirects of a message that no filter may pass on.
func (s *Store) KeepUnforwardable(ctx context.Context, d *Decision) error {
	i := slices.IndexFunc(d.Sends, func(a sieve.Action) bool { return a.Verb == sieve.Redirect })
	if i < 0 {
		return nil
	}

	if err := s.KeepUnforwarded(ctx, d, d.Sends[i]); err != nil {
		return err
	}
	if p := d.Plan; p != nil && (p.Cause == mailtrace.CauseRuleUnsent || p.Cause == mailtrace.CauseScriptUnsent) {
		p.Cause = mailtrace.CauseUnforwardable
	}
	return nil
}

// KeepCopy stores a message that the script only redirects, as if it had said :copy.
func (d *Decision) KeepCopy() {
	if p := d.Plan; p != nil && len(p.Copies) == 0 {
		p.Copies, p.Cause, p.Line = []Copy{d.defaultCopy()}, mailtrace.CauseScriptKeep, 0
	}
}

// KeepOwnMail calls [Decision.KeepCopy] if a script from before [ownMailLevel] has redirected mail that this server
// wrote. Its owner has always found such mail in the account, since those releases skipped the redirect.
func (s *Store) KeepOwnMail(ctx context.Context, d *Decision, redirect sieve.Action) error {
	if redirect.Script == "" { // a rule
		return nil
	}

	c, err := s.load(ctx, named{d.Account, redirect.Script})
	if err == nil && c.level < ownMailLevel { // an unknown level is at most 12
		d.KeepCopy()
	}
	return err
}

// Discards reports whether a decision stores a message that is not junk only in Junk or Trash, or not at all.
func (s *Store) Discards(ctx context.Context, d Decision) (bool, error) {
	uses, err := s.specialUses(ctx, d.Account)
	if err != nil {
		return false, err
	}

	return !slices.ContainsFunc(d.copies(), func(c Copy) bool {
		return c.use(uses) != mailbox.UseJunk && c.use(uses) != mailbox.UseTrash
	}), nil
}

// copies returns those that the script or the rules store.
func (d *Decision) copies() []Copy {
	if d.Plan != nil {
		return d.Plan.Copies
	}

	c := d.defaultCopy()
	c.Mailbox = d.Filing.Mailbox
	if d.Filing.Trash {
		c.Use = mailbox.UseTrash
	}
	return []Copy{c}
}

func (c Copy) use(uses map[int64]mailbox.SpecialUse) mailbox.SpecialUse {
	if c.Use != mailbox.UseNone {
		return c.Use
	}
	return uses[c.Mailbox]
}

// specialUses returns those of an account's mailboxes, by ID.
func (s *Store) specialUses(ctx context.Context, account int64) (map[int64]mailbox.SpecialUse, error) {
	all, err := s.mailboxes.Mailboxes(ctx, account)
	if err != nil {
		return nil, err
	}

	uses := map[int64]mailbox.SpecialUse{}
	for _, m := range all {
		uses[m.ID] = m.SpecialUse
	}
	return uses, nil
}
