package jmapmail

import (
	"cmp"
	"context"
	"strings"

	"trivet/internal/base/memory"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

func setEmails(ctx context.Context, c call, args *jmap.SetArgs) (any, error) {
	for name, object := range args.Create {
		jmap.Shared[email.Unnamed](c.Call).Note(c.CreationKey(name), object)
	}
	return c.writeEmails(ctx, args.IfInState, func(w writer) {
		s := &saver{writer: w, args: args, kept: map[int64]bool{}}
		if s.createAll(ctx, args.Create, s.create) {
			w.changeAll(ctx, args.Update, s.toDestroy(ctx))
		}
	})
}

// changeAll updates and destroys emails.
func (w writer) changeAll(ctx context.Context, patches map[string]jmap.Object, destroy []string) {
	ids := append(jmap.SortedKeys(patches), destroy...)
	updates := make([]emails.Update, len(ids))
	for i, id := range ids {
		updates[i].ID = objectid.ParseEmail(w.ID(id))
		if i < len(patches) {
			updates[i].Relabel = func(e *emails.Email) (emails.Labels, error) { return w.patch(ctx, e, patches[id]) }
		}
	}
	for i, err := range w.editor.Update(ctx, updates...) {
		if i < len(patches) {
			w.response.Update(w.ID(ids[i]), nil, translate(err))
		} else {
			w.response.Destroy(w.ID(ids[i]), translate(err))
		}
	}
}

// patch returns the labels of an email after a patch, which may also repeat immutable properties.
func (w writer) patch(ctx context.Context, e *emails.Email, given jmap.Object) (l emails.Labels, _ error) {
	patch, names := jmap.Object{}, map[string]bool{}
	for _, path := range jmap.SortedKeys(given) {
		value := given[path]
		name, key, nested := strings.Cut(path, "/")
		if nested && name == "keywords" {
			w.editor.Spell(key)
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
	defer memory.Scope(ctx)()
	var changed jmap.Object
	err := render(ctx, w.editor.View, []*emails.Email{e}, immutable, email.BodyArgs{}, func(r jmap.Record) (err error) {
		changed, err = jmap.Patch(r, patch)
		return err
	})
	if changed == nil {
		return l, cmp.Or(err, emails.ErrNotFound)
	}
	return w.decodeLabels(changed, emails.Labels{Mailboxes: e.Mailboxes(), Keywords: e.Keywords()}, jmap.Record{})
}

// decodeLabels replaces those of l that an object has. Its other properties must be among fields.
func (w writer) decodeLabels(object jmap.Object, l emails.Labels, fields jmap.Record) (emails.Labels, error) {
	var mailboxes, keywords jmap.Members
	fields["mailboxIds"], fields["keywords"] = &mailboxes, &keywords
	err := object.Decode(fields)
	if object["keywords"] != nil {
		w.editor.Spell(keywords...)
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
