package jmapmail

import (
	"context"
	"maps"
	"slices"
	"strings"

	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

func setEmails(ctx context.Context, c call, args *jmap.SetArgs) (any, error) {
	return c.write(emails.Emails, args.IfInState, func(w writer) {
		if !w.createAll(ctx, args.Create, w.compose) {
			return
		}
		ids := append(jmap.SortedKeys(args.Update), args.Destroy...)
		updates := make([]emails.Update, len(ids))
		for i, id := range ids {
			if updates[i].ID = objectid.ParseEmail(c.ID(id)); i < len(args.Update) {
				updates[i].Relabel = func(e *emails.Email) (emails.Labels, error) {
					return w.patch(ctx, e, args.Update[id])
				}
			}
		}
		for i, err := range w.editor.Update(ctx, updates...) {
			if i < len(args.Update) {
				w.response.Update(c.ID(ids[i]), nil, translate(err))
			} else {
				w.response.Destroy(c.ID(ids[i]), translate(err))
			}
		}
	})
}

// patch returns the labels of an email after a patch, which may also repeat immutable properties.
func (w writer) patch(ctx context.Context, e *emails.Email, given jmap.Object) (l emails.Labels, _ error) {
	patch, names := jmap.Object{}, map[string]bool{}
	for _, path := range jmap.SortedKeys(given) {
		value := given[path]
		name, key, nested := strings.Cut(path, "/")
		if nested && name == "keywords" {
			path = strings.ToLower(path)
		} else if nested && name == "mailboxIds" {
			path = name + "/" + w.ID(key)
		}
		patch[path], names[name] = value, true
	}
	immutable := contentProperties(jmap.SortedKeys(names))
	if _, err := email.Select(immutable, email.BodyArgs{}); err != nil {
		return l, jmap.InvalidProperties(err.Error(), immutable...)
	}
	records, err := render(ctx, w.editor.View, []*emails.Email{e}, immutable, email.BodyArgs{})
	if err != nil {
		return l, err
	}
	if records == nil {
		return l, emails.ErrNotFound
	}
	changed, err := jmap.Patch(records[0], patch)
	if err != nil {
		return l, err
	}
	return w.decodeLabels(changed, emails.Labels{Mailboxes: e.Mailboxes(), Keywords: e.Keywords()}, jmap.Record{})
}

// decodeLabels replaces those of l that an object has. Its other properties must be among fields.
func (w writer) decodeLabels(object jmap.Object, l emails.Labels, fields jmap.Record) (emails.Labels, error) {
	var mailboxes, keywords set
	fields["mailboxIds"], fields["keywords"] = &mailboxes, &keywords
	err := object.Decode(fields)
	if object["keywords"] != nil {
		l.Keywords = keywords
	}
	if object["mailboxIds"] != nil {
		l.Mailboxes = nil
	}
	for _, id := range mailboxes {
		l.Mailboxes = append(l.Mailboxes, objectid.ParseMailbox(w.ID(id)))
	}
	return l, err
}

// set holds the keys of an object whose values must all be true.
type set []string

// UnmarshalJSON takes null for the empty set.
func (s *set) UnmarshalJSON(data []byte) error {
	var members map[string]bool
	if jmap.Unmarshal(data, &members) != nil || slices.Contains(slices.Collect(maps.Values(members)), false) {
		return jmap.InvalidArguments("a set is an object whose values are true")
	}
	*s = jmap.SortedKeys(members)
	return nil
}
