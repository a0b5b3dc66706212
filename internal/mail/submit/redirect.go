package submit

import (
	"context"
	"errors"
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"sync"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/envelope"
	"trivet/rule"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

// ruleCopies returns the copies that the rules of the receiving accounts redirect. Rules do not
// apply to junk.
func (r *router) ruleCopies(ctx context.Context) (added []messageCopy, _ error) {
	m := r.message
	if m.authentication().Quarantine {
		return nil, nil
	}
	read := sync.OnceValues(m.forRules)
	done := map[int64]bool{}
	for _, v := range m.Spam.Verdicts {
		done[v.Account] = done[v.Account] || v.Junk
	}
	for i := range m.copies {
		for _, account := range m.copies[i].accounts {
			if done[account] {
				continue
			}
			done[account] = true
			targets, err := ruleTargets(ctx, r.store, account, read)
			if err != nil {
				return nil, err
			}
			for n, target := range targets {
				copies, err := r.redirect(ctx, account, target, n)
				if err != nil {
					return nil, err
				}
				for _, c := range copies { // a group gets one copy, however many rules lead to it
					same := func(other messageCopy) bool { return other.key == c.key }
					if !slices.ContainsFunc(m.copies, same) && !slices.ContainsFunc(added, same) {
						added = append(added, c)
					}
				}
			}
		}
	}
	return added, nil
}

// forRules returns the message as rules see it.
func (m *Message) forRules() (*rule.Message, error) {
	return &rule.Message{
		Envelope: m.structure.ReadEnvelope(), Size: m.structure.Size,
		Header: func() []byte {
			return slices.Concat([]byte(m.Spam.Field), m.authentication().Field, m.header)
		},
	}, nil
}

// ruleStore is a [Store] whose rules can test the whole header and name several targets.
type ruleStore interface {
	RuleForwards(context.Context, int64, func() (*rule.Message, error)) ([]string, error)
}

// ruleTargets returns the addresses to which the rules of an account redirect a message.
func ruleTargets(
	ctx context.Context, store Store, account int64, read func() (*rule.Message, error),
) ([]string, error) {
	if store, ok := store.(ruleStore); ok {
		return store.RuleForwards(ctx, account, read)
	}
	target, err := store.FilterForward(ctx, account, func() (*message.Envelope, error) {
		m, err := read()
		return m.Envelope, err
	})
	if target == "" {
		return nil, err
	}
	return []string{target}, err
}

// redirect returns the copies for the nth target to which an account redirects the message. There
// are none if the account has redirected it before: the account has the message, so ending the loop
// loses nothing.
func (r *router) redirect(
	ctx context.Context, accountID int64, target string, n int,
) ([]messageCopy, error) {
	account, err := r.store.Account(ctx, accountID)
	if err != nil || r.message.wasForwardedFor(account.Address) {
		return nil, err
	}
	domain := envelope.Domain(account.Address)
	sender, err := r.rewrittenSender(ctx, domain)
	if err != nil {
		return nil, err
	}
	if written, err := directory.WrittenRecipient(target); err == nil {
		target = written // a rule stores the address as it was typed
	}
	to, err := r.store.Resolve(ctx, target)
	if err != nil {
		return nil, err
	}
	c := messageCopy{
		key:    "filter " + account.Address + strings.Repeat("+", n),
		sender: sender,
		fields: []byte(deliveredTo + ": " + account.Address + crlf),
		sealer: domain,
	}
	if !to.Local {
		to.Remote = []string{target}
	} else if c.missing = to.Missing; !to.Known() {
		c.missing = []string{target}
	}
	c.accounts = slices.DeleteFunc(accountIDs(to.Accounts), func(id int64) bool {
		return id == accountID
	})
	c.external = queueEntries(to.Remote, 0)
	copies, err := r.redirectToGroups(ctx, account, to.Groups)
	return withoutEmpty(append(copies, c)), err
}

// redirectToGroups returns the copies for groups that a rule redirects to. If a group refuses the
// sender, the other recipients still get the message, and the owner of the rule gets a notice. A
// message that came from the group itself is skipped without a notice.
func (r *router) redirectToGroups(
	ctx context.Context, owner storage.Account, groups []storage.Group,
) (all []messageCopy, _ error) {
	for _, g := range groups {
		copies, err := r.expandGroup(ctx, g)
		refusal, refused := errors.AsType[*Error](err)
		switch {
		case err == nil:
			all = append(all, copies...)
		case !refused || refusal.Temporary():
			return nil, err
		case refusal != errLoop:
			notice, err := r.refusalNotice(owner, g.Address, refusal)
			if err != nil {
				return nil, Temporary(err)
			}
			all = append(all, notice)
		}
	}
	return all, nil
}

// refusalNotice tells the owner of a rule that a group has refused the redirected message.
func (r *router) refusalNotice(
	owner storage.Account, group string, refusal *Error,
) (messageCopy, error) {
	var text strings.Builder
	fmt.Fprintf(&text, "One of your rules forwards this message to %s:\n\n", group)
	for _, name := range []string{"From", "Subject"} {
		value, _ := message.FindHeader(r.message.header, name)
		fmt.Fprintf(&text, "    %s: %.200s\n", name, singleLine(message.DecodeHeader(value)))
	}
	fmt.Fprintf(&text, "\nThe group refused it from that sender: %s\n\n", refusal.Text)
	text.WriteString("You still have the message. Forward it yourself, or change the rule.")

	key := "not forwarded " + owner.Address + " " + group
	id, hostname := deriveID(r.message.id, key), r.service.cfg.Hostname
	notice, err := (&compose.Message{
		From:          mail.Address{Name: "Mail Delivery System", Address: "MAILER-DAEMON@" + hostname},
		To:            []mail.Address{{Address: owner.Address}},
		Subject:       "Not forwarded to " + group,
		Date:          r.message.received,
		ID:            fmt.Sprintf("<%x@%s>", id[:16], hostname),
		AutoSubmitted: "auto-generated",
		Body:          compose.Text(text.String()),
	}).Bytes()
	return messageCopy{key: key, accounts: []int64{owner.ID}, notice: notice}, err
}

func singleLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// routeRedirect is Route for [Service.Redirect].
func (t *Transaction) routeRedirect(ctx context.Context, m *Message) (err error) {
	if m.wasForwardedFor(t.source.User.Address) {
		return errLoop
	}
	t.sender.Path = returnPath(m.header)
	m.header = withoutFields(m.header, func(f message.Field) bool { return f.Is("Return-Path") })
	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}
	for n, to := range t.recipients {
		copies, err := t.router(m).redirect(ctx, t.source.User.ID, to.Path.String(), n)
		if err != nil {
			return err
		}
		if len(copies) == 0 {
			return refuse(550, 7, 1, "Cannot redirect to the account itself, or to a group that refuses the message")
		}
		m.copies = append(m.copies, copies...)
	}
	return nil
}

// returnPath returns the envelope sender of a delivered message, or the null path if it has none.
func returnPath(header []byte) envelope.Path {
	value, _ := message.FindHeader(header, "Return-Path")
	if from, _, ok := envelope.ParsePath(strings.TrimSpace(value)); ok {
		return from
	}
	return envelope.Path{}
}
