package blobs

import (
	"context"
	"errors"
	"slices"

	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

var lookupTypes = []string{"Mailbox", "Thread", "Email"}

// lookup implements Blob/lookup (RFC 9404 section 4.3).
func (s *Service) lookup(ctx context.Context, c *jmap.Call) (any, error) {
	var args struct {
		jmap.AccountArgs
		TypeNames []string `json:"typeNames"`
		IDs       []string `json:"ids"`
	}
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	if len(args.IDs) > jmap.MaxObjectsInGet {
		return nil, jmap.ErrTooManyToGet
	}
	types := slices.Compact(slices.Sorted(slices.Values(args.TypeNames)))
	for _, name := range types {
		if !slices.Contains(lookupTypes, name) || !c.Uses(jmap.Mail) {
			return nil, jmap.Errorf("unknownDataType", "%.100q is unsupported, or its capability is not used", name)
		}
	}
	v, list := s.view(ctx, c.User, c.Account), []jmap.Record{}
	for _, id := range args.IDs {
		holders, err := v.holders(c.ID(id))
		if err != nil && !errors.Is(err, email.ErrNoBlob) {
			return nil, err
		}
		matched := jmap.Record{}
		for _, name := range types {
			matched[name] = jmap.List(holders[name])
		}
		list = append(list, jmap.Record{"id": c.ID(id), "matchedIds": matched})
	}
	return jmap.Record{"accountId": args.AccountID, "list": list, "notFound": []string{}}, nil
}

// holders returns the ids of the visible records that refer to a blob, by type.
func (v *view) holders(id string) (map[string][]string, error) {
	if ContentOf(id) == 0 {
		return nil, nil
	}
	b, err := v.open(id)
	if err != nil {
		return nil, err
	}
	b.Close()
	emails, err := v.mail.For(v.user.Account).Emails(v.ctx, v.account)
	if err != nil {
		return nil, err
	}
	e := emails.Email(ContentOf(id))
	if e == nil {
		return nil, nil
	}
	ids := map[string][]string{"Email": {objectid.Email(ContentOf(id))}, "Thread": {e.Thread}}
	for _, mailbox := range e.Mailboxes() {
		ids["Mailbox"] = append(ids["Mailbox"], objectid.Mailbox(mailbox))
	}
	return ids, nil
}
