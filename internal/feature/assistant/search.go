package assistant

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail"
	"trivet/storage"
	"trivet/web/mail/query"
)

// Limits of a search.
const (
	usualHits = 20
	maxHits   = 100
	maxSearch = 500 // bytes
)

const operators = "from: to: subject: filename: label: after:2026-05-01 before: newer_than:7d older_than: larger:5M is:unread is:flagged has:attachment in:FOLDER"

type searchInput struct {
	Query  string `json:"query" jsonschema:"words, \"phrases\", OR, -exclusions and operators such as from:ann to:me subject:invoice after:2026-05-01 before:2026-06-01 newer_than:7d is:unread has:attachment in:sent. Days are in UTC. Junk and Trash need in:anywhere. Empty for the newest mail"`
	Limit  int    `json:"limit,omitempty" jsonschema:"the most messages to return: 20 by default, 100 at most"`
	Offset uint32 `json:"offset,omitempty" jsonschema:"the number of messages to skip"`
}

func (c *caller) searchMail(ctx context.Context, in searchInput) (messageList, error) {
	out := messageList{[]message{}, Extent{URL: c.origin + "/mail/search?q=" + url.QueryEscape(in.Query)}}
	if strings.TrimSpace(in.Query) == "" {
		out.URL = c.origin + "/mail/all"
	}

	session, err := c.open(ctx, storage.MailDatabase)
	if err != nil {
		return out, err
	}
	defer session.Close()

	q, err := c.parseSearch(ctx, in)
	if err != nil {
		return out, err
	}
	page, err := c.Mail.For(c.account).Query(ctx, q)
	if err != nil {
		return out, err
	}

	added, err := c.addMessages(ctx, session, &out, slices.Concat(page.Rows...), false)
	switch next := q.Offset + added; {
	case next < page.Total:
		out.cut("More messages match; go on with offset %d, or narrow the search.", next)
	case page.Partial:
		out.cut("The search ran out of time, so more messages may match; narrow it, for example with after:.")
	}
	return out, err
}

// parseSearch translates a search in the webmail's language.
func (c *caller) parseSearch(ctx context.Context, in searchInput) (q mail.Query, err error) {
	if len(in.Query) > maxSearch {
		return q, fmt.Errorf("shorten the query to %d bytes", maxSearch)
	}
	parsed := query.Parse(in.Query, time.UTC)
	if len(parsed.Unclear) > 0 {
		return q, fmt.Errorf("%q is not understood; there are no parentheses, so write from:a OR from:b. Put a literal text in quotation marks, or use: %s", parsed.Unclear[0], operators)
	}

	identities, err := c.Mail.For(c.account).Identities(ctx)
	if err != nil {
		return q, err
	}
	for _, i := range identities.Of(c.account.ID) {
		parsed.Me = append(parsed.Me, i.Address)
	}
	if len(parsed.Clauses) > 0 {
		q.Filter = parsed.Filter()
	}

	q.Limit, err = checkLimit(in.Limit, usualHits, maxHits)
	if err != nil {
		return q, err
	}
	q.Offset = int(in.Offset)
	q.CountUpTo = q.Offset + q.Limit + 1

	q.Mailboxes, err = c.ownMailboxes(ctx, parsed)
	return q, err
}

// ownMailboxes returns the user's own mailboxes that the operator in: selects.
func (c *caller) ownMailboxes(ctx context.Context, q query.Query) (ids []int64, _ error) {
	all, err := c.Mail.For(c.account).Mailboxes(ctx)
	if err != nil {
		return nil, err
	}

	all = slices.DeleteFunc(all, func(b mail.Mailbox) bool { return b.AccountID != c.account.ID })
	for _, in := range q.Folders() {
		if !slices.ContainsFunc(all, func(b mail.Mailbox) bool { return selects(in.Value, b) }) {
			return nil, fmt.Errorf("the user has no folder %q of their own; query the view mail.mailbox for the names", in.Value)
		}
	}

	for _, b := range all {
		if q.Searches(func(in string) bool { return selects(in, b) }) {
			ids = append(ids, b.ID)
		}
	}
	return ids, nil
}

func selects(in string, b mail.Mailbox) bool {
	is := func(name string) bool { return strings.EqualFold(in, name) }
	junk := b.Use() == storage.UseJunk
	if in == "" {
		return !junk && b.Use() != storage.UseTrash
	}
	return is("all") || is("anywhere") || is(b.Name) || is(strings.TrimPrefix(string(b.Use()), `\`)) || junk && is("spam")
}
