package jmapmail

import (
	"cmp"
	"context"
	"time"

	"trivet/imap/thread"
	"trivet/internal/mail"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/storage/message"
)

// searchTimeout ends a query that has to read too many messages.
const searchTimeout = 30 * time.Second

var sortOptions = append([]string{"receivedAt", "size", "sentAt", "from", "to", "subject"},
	jmap.SortedKeys(keywordProperties)...)

var sortTexts = map[string]func(*message.Envelope) string{
	"from":    func(e *message.Envelope) string { return mail.FirstName(e.From) },
	"to":      func(e *message.Envelope) string { return mail.FirstName(e.To) },
	"subject": func(e *message.Envelope) string { return thread.BaseSubject(e.Subject) },
}

func (c call) order(by jmap.Comparator) (o emails.Order, _ error) {
	switch name := by.Property; {
	case name == "receivedAt":
	case name == "size":
		o = emails.BySize()
	case name == "sentAt":
		o = emails.ByEnvelope(name, func(e *message.Envelope) (int64, string) {
			date, _ := message.ParseDate(e.Date) // without one, the email comes first
			return date.Unix(), ""
		})
	case sortTexts[name] != nil:
		o = emails.ByEnvelope(name+" "+by.Collation,
			func(e *message.Envelope) (int64, string) { return 0, by.Key(sortTexts[name](e)) })
	case keywordProperties[name] == nil:
		return o, jmap.Errorf("unsupportedSort", "cannot sort by %.100q", name)
	case !emails.ValidKeyword(by.Keyword):
		return o, jmap.InvalidArguments("sorting by %s needs a keyword", name)
	default:
		o = emails.ByProperty(keywordProperties[name](c.view, by.Keyword))
	}
	o.Descending = !by.IsAscending
	return o, nil
}

// query starts a query, and counts its results if the client asks for that.
func (c call) query(ctx context.Context, args jmap.Search, collapse bool) (_ *emails.Results, total int, _ error) {
	s, err := c.compileFilter(args.Filter)
	q := emails.Query{Condition: s.condition, Collapse: collapse}
	for _, by := range args.Sort {
		o, invalid := c.order(by)
		q.Orders, err = append(q.Orders, o), cmp.Or(err, invalid)
	}
	if err != nil {
		return nil, 0, err
	}
	results, err := c.view.Query(ctx, q)
	if err == nil && args.CalculateTotal {
		total, err = results.Total(ctx)
	}
	return results, total, err
}

type emailQueryArgs struct {
	jmap.QueryArgs
	Collapse bool `json:"collapseThreads"`
}

func queryEmails(ctx context.Context, c call, args *emailQueryArgs) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	results, total, err := c.query(ctx, args.Search, args.Collapse)
	if err != nil {
		return nil, err
	}
	position, err := args.start(ctx, results)
	if err != nil {
		return nil, err
	}
	window, err := results.Window(ctx, position, args.Count())
	return args.Page(results.State(), position, emailIDs(window), total), err
}

// start returns the index of the first result that the client wants.
func (a *emailQueryArgs) start(ctx context.Context, results *emails.Results) (int, error) {
	switch {
	case a.Anchor != "":
		index, found, err := results.Index(ctx, objectid.ParseEmail(a.Anchor))
		if err == nil && !found {
			err = jmap.ErrAnchorNotFound
		}
		return max(index+a.AnchorOffset, 0), err
	case a.Position < 0:
		total, err := results.Total(ctx)
		return max(total+a.Position, 0), err
	}
	return a.Position, nil
}

type emailQueryChangesArgs struct {
	jmap.QueryChangesArgs
	Collapse bool `json:"collapseThreads"`
}

func emailQueryChanges(ctx context.Context, c call, args *emailQueryChangesArgs) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	results, total, err := c.query(ctx, args.Search, args.Collapse)
	if err != nil {
		return nil, err
	}
	removed, added, err := results.Changes(ctx, args.SinceQueryState, objectid.ParseEmail(args.UpToID))
	if err != nil {
		return nil, err
	}
	ids, items := make([]string, len(removed)), make([]jmap.AddedItem, len(added))
	for i, id := range removed {
		ids[i] = objectid.Email(id)
	}
	for i, a := range added {
		items[i] = jmap.AddedItem{ID: objectid.Email(a.ID), Index: a.Index}
	}
	return args.Delta(results.State(), ids, items, total)
}
