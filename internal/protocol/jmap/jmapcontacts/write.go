package jmapcontacts

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jscontact"
	"trivet/storage/collection"
)

// maxAttempts limits how often a change is repeated because another writer came first.
const maxAttempts = 10

// writer makes the changes of one /set or /copy call.
type writer struct {
	*view
	guarded bool  // the first write must find the state of ifInState
	entries int64 // that its writes have added to the log
}

func (v *view) setCards(args *jmap.SetArgs) (*jmap.SetResponse, error) {
	w := &writer{view: v}
	return w.run(args, func(o jmap.Object) (jmap.Record, error) {
		defaults := jscontact.Object{"@type": "Card", "version": "1.0",
			"uid": "urn:uuid:" + groupware.NewUID(), "created": w.now(), "updated": w.now()}
		return w.save(card{}, card{json: defaults}, o)
	})
}

func (v *view) copyCards(args *jmap.CopyArgs) (jmap.Record, error) {
	from, err := v.open(v.ctx, v.call.User, args.From)
	if err != nil {
		return nil, err
	}
	if args.IfFromInState != nil && *args.IfFromInState != from.cardState() {
		return nil, jmap.ErrStateMismatch
	}
	w := &writer{view: v}
	r, err := w.run(args.SetArgs(), func(o jmap.Object) (jmap.Record, error) {
		var id string
		if jmap.Unmarshal(o["id"], &id) != nil {
			return nil, jmap.InvalidProperties("name the card to copy", "id")
		}
		source, err := from.card(v.call.ID(id))
		if err != nil {
			return nil, err
		}
		o = maps.Clone(o)
		delete(o, "id")
		return w.save(card{}, source, o)
	})
	if err != nil {
		return nil, err
	}
	return args.Respond(v.call, r, "ContactCard/set")
}

func (w *writer) run(args *jmap.SetArgs, create func(jmap.Object) (jmap.Record, error)) (*jmap.SetResponse, error) {
	before := w.mark.Number
	w.guarded = args.IfInState != nil
	r, err := w.call.Set(args,
		jmap.Setter{State: w.fresh(w.cardState), Create: create, Update: w.update, Destroy: w.destroy})
	if err == nil && w.mark.Number != before+w.entries {
		r.OldState = nil
	}
	return r, err
}

func (w *writer) now() string { return w.Now().UTC().Format(time.RFC3339) }

// onLatest runs a change on the current version of a card.
func (w *writer) onLatest(id string, change func(card) error) error {
	for range maxAttempts {
		c, err := w.card(id)
		if err == nil {
			err = change(c)
		}
		if !errors.Is(err, groupware.ErrChanged) {
			return err
		}
	}
	return jmap.Errorf("serverUnavailable", "others keep changing the card; try again")
}

func (w *writer) update(id string, patch jmap.Object) (result jmap.Record, err error) {
	err = w.onLatest(id, func(old card) error {
		changed, err := jmap.Patch(old.record(), patch)
		if err != nil || len(changed) == 0 {
			return err
		}
		base := old
		base.json = maps.Clone(old.json)
		base.json["updated"] = w.now()
		result, err = w.save(old, base, changed)
		return err
	})
	return result, err
}

func (w *writer) destroy(id string) error {
	return w.onLatest(id, func(old card) error {
		_, err := w.commit(groupware.CardEdit{Old: old.Object, Book: old.Collection})
		return err
	})
}

func (w *writer) commit(edit groupware.CardEdit) (name string, err error) {
	if w.guarded && w.entries == 0 {
		edit.Since = &w.mark
	}
	switch name, err = edit.Apply(w.ctx, w.user); {
	case errors.Is(err, groupware.ErrToken):
		err = jmap.ErrStateMismatch
	case err == nil && edit.Old.ID != 0 && edit.Old.Collection != edit.Book:
		w.entries += 2
	case err == nil:
		w.entries++
	}
	return name, err
}

// save replaces old with base and the given properties. It returns the properties that differ from
// what the client expects.
func (w *writer) save(old, base card, given jmap.Object) (jmap.Record, error) {
	book, err := w.targetBook(old, given["addressBookIds"])
	if err != nil {
		return nil, err
	}
	data, err := w.encode(base, given)
	if err != nil {
		return nil, err
	}
	saved, err := decodeCard(groupware.Object{ID: old.ID, Collection: book, Data: data})
	if err == nil && saved.vcard.UID() != old.UID {
		err = w.checkUID(saved.vcard.UID())
	}
	if err != nil {
		return nil, err
	}
	name, err := w.commit(groupware.CardEdit{Old: old.Object, Book: book, Data: data})
	if err != nil || old.ID != 0 {
		return unexpected(saved, old, given), err
	}
	if saved.Object, err = w.user.Object(w.ctx, book, name); err != nil {
		return nil, jmap.Errorf("serverPartialFail", "a card was saved but cannot be read; fetch the changes")
	}
	return unexpected(saved, old, given), nil
}

func unexpected(saved, old card, given jmap.Object) jmap.Record {
	expected, record := jmap.Record{}, saved.record()
	if old.ID != 0 {
		expected = old.record()
	}
	maps.DeleteFunc(record, func(name string, value any) bool {
		var sent any
		if jmap.Unmarshal(given[name], &sent) != nil {
			sent = expected[name]
		}
		return name == "addressBookIds" || reflect.DeepEqual(value, sent)
	})
	return record
}

func (w *writer) targetBook(old card, given []byte) (int64, error) {
	if given == nil && old.ID != 0 {
		return old.Collection, nil
	}
	var ids jmap.Members
	if jmap.Unmarshal(given, &ids) == nil && len(ids) == 1 {
		if b := w.book(jmap.ParseID(bookPrefix, w.call.ID(ids[0]))); b.ID != 0 {
			return b.ID, nil
		}
	}
	return 0, jmap.InvalidProperties("a card is in exactly one address book of its account", "addressBookIds")
}

// encode validates only the given properties, so that another program's mistake in the card does not
// block its editing.
func (w *writer) encode(base card, given jmap.Object) ([]byte, error) {
	var invalid []string
	merged, size := maps.Clone(base.json), 0
	for _, name := range jmap.SortedKeys(given) {
		if size += len(name) + len(given[name]); size > collection.MaxObjectSize {
			return nil, errTooLarge
		}
		var value any
		malformed := jmap.Unmarshal(given[name], &value)
		if name == "media" {
			if err := w.embedBlobs(value, base); err != nil {
				return nil, err
			}
		}
		merged[name] = value
		if malformed != nil || name == "id" || !jscontact.Valid(name, value) {
			invalid = append(invalid, name)
		}
	}
	if invalid != nil {
		return nil, jmap.InvalidProperties("not valid by RFC 9553: "+strings.Join(invalid, ", "), invalid...)
	}
	maps.DeleteFunc(merged, func(name string, value any) bool { return value == nil || name == "addressBookIds" })
	data, err := jscontact.Encode(merged, base.vcard)
	if err != nil {
		return nil, jmap.InvalidProperties(err.Error())
	} else if len(data) > collection.MaxObjectSize {
		return nil, errTooLarge
	}
	return data, nil
}

// checkUID refuses a UID that a visible card has.
func (w *writer) checkUID(uid string) error {
	if uid == "" {
		return jmap.InvalidProperties("it must not be empty", "uid")
	}
	for _, b := range w.books {
		if o, err := w.Store.Find(w.ctx, b.ID, groupware.Query{UID: uid}); err != nil || o.ID != 0 {
			return cmp.Or(err, error(&jmap.Error{Type: "alreadyExists", Description: "another card has this uid",
				Extra: jmap.Record{"existingId": jmap.FormatID(cardPrefix, o.ID)}}))
		}
	}
	return nil
}
