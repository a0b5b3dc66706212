package query

import (
	"slices"
	"strings"

	"trivet/internal/mail/filter"
	"trivet/storage"
	"trivet/web/mail/label"
)

// Filter returns the clauses as a filter. The caller chooses the mailboxes by [Query.Searches].
func (q Query) Filter() filter.Filter {
	var all filter.And
	for _, clause := range q.Clauses {
		var some filter.Or
		for _, t := range clause {
			f := t.filter()
			if t.me {
				f = anyAddress(places[t.Field], q.Me)
			}
			if t.Not {
				f = filter.Not{Filter: f}
			}
			some = append(some, f)
		}
		all = append(all, some)
	}
	return all
}

var places = map[Field]filter.Place{
	Text: filter.Visible, From: filter.From, To: filter.Recipients, Subject: filter.Subject,
	Filename: filter.Files,
}

func (t Term) filter() filter.Filter {
	switch t.Field {
	case Unread:
		return filter.Not{Filter: filter.Flag(storage.FlagSeen)}
	case Read:
		return filter.Flag(storage.FlagSeen)
	case Flagged:
		return filter.Flag(storage.FlagFlagged)
	case Answered:
		return filter.Flag(storage.FlagAnswered)
	case Attachment:
		return filter.HasFile{}
	case Before:
		return filter.Before{Time: t.day}
	case After:
		return filter.Since{Time: t.day}
	case Larger:
		return filter.Larger(t.Size)
	case Smaller:
		return filter.Smaller(t.Size)
	case Label:
		return labelled(t.Value)
	case mailingList:
		return filter.Text{In: filter.Header, Field: "List-Id", Value: t.Value}
	}
	return filter.Text{In: places[t.Field], Value: t.Value, Compare: filter.IgnoreAccents}
}

// anyAddress matches any of some addresses, also with a subaddress (ann+shop@).
func anyAddress(in filter.Place, addresses []string) (some filter.Or) {
	for _, address := range addresses {
		local, domain, _ := strings.Cut(address, "@")
		some = append(some, filter.Text{In: in, Value: address, Extent: filter.Whole}, filter.And{
			filter.Text{In: in, Value: "<" + local + "+"}, filter.Text{In: in, Value: "@" + domain + ">"},
		})
	}
	return some
}

// labelled matches a label by its display name or its keyword.
func labelled(name string) filter.Filter {
	return filter.Func{Needs: filter.NeedMetadata, Test: func(m *filter.Message) bool {
		return slices.ContainsFunc(label.Parse(m.Keywords), func(l label.Label) bool {
			return strings.EqualFold(l.Name(), name) || l.Is(label.Label(name))
		})
	}}
}
