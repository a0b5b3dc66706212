package jmapcontacts

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"trivet/format/contacts"
	"trivet/groupware"
	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jscontact"
	"trivet/storage/collection"
)

// card is a stored card in both of its forms. The zero card is one that does not exist yet.
type card struct {
	groupware.Object
	vcard *contacts.Card
	json  jscontact.Object
}

func decodeCard(o groupware.Object) (card, error) {
	vcard, err := contacts.Parse(o.Data)
	if err != nil {
		return card{}, err
	}
	c := card{o, vcard, jscontact.Decode(vcard)}
	if c.json["uid"] == nil {
		c.json["uid"] = o.UID
	}
	return c, nil
}

// record returns the ContactCard.
func (c card) record() jmap.Record {
	r := maps.Clone(c.json)
	r["id"] = jmap.FormatID(cardPrefix, c.ID)
	r["addressBookIds"] = jmap.Record{jmap.FormatID(bookPrefix, c.Collection): true}
	if media, has := r["media"].(jmap.Record); has {
		r["media"] = c.withBlobs(media)
	}
	return r
}

// card returns a card of a visible book, or [jmap.ErrNotFound].
func (v *view) card(id string) (card, error) {
	o, err := v.Store.ByID(v.ctx, jmap.ParseID(cardPrefix, id))
	if err != nil || v.book(o.Collection).ID == 0 {
		return card{}, cmp.Or(err, error(jmap.ErrNotFound))
	}
	if err := memory.Reserve(v.ctx, 2*memory.OfLines(o.Data)); err != nil { // for both forms
		return card{}, err
	}
	return decodeCard(o)
}

// getCards accepts any property, because a Card may have unknown ones.
func (v *view) getCards(args *jmap.GetArgs) (_ *jmap.GetResponse, err error) {
	ids := args.IDs
	if ids == nil {
		if ids, err = v.search(&jmap.Search{}); err != nil || len(ids) > jmap.MaxObjectsInGet {
			return nil, cmp.Or(err, error(jmap.ErrTooManyToGet))
		}
	}
	return args.Stream(v.ctx, v.cardState(), func(add func(jmap.Record) error) error {
		for _, id := range ids {
			c, err := v.card(id)
			if err == nil {
				err = add(c.record())
			}
			if err != nil && !errors.Is(err, jmap.ErrNotFound) {
				return err
			}
		}
		return nil
	}), nil
}

// stateFormat returns the format of a state for a mark. A colleague's state also names the shared
// books, because the log cannot say which cards came or went with a share.
func (v *view) stateFormat() string {
	if v.own() {
		return "c%x-%x"
	}
	digest, _ := jmap.HashState(jmap.SortedKeys(v.bookDigests())) // strings
	return "c%x-%x-" + digest
}

func (v *view) stateAt(m collection.Mark) string {
	return fmt.Sprintf(v.stateFormat(), m.Number, m.Time)
}

func (v *view) cardState() string { return v.stateAt(v.mark) }

// logSince returns the log from a state up to the view's own.
func (v *view) logSince(state string) ([]collection.CardChange, error) {
	var since collection.Mark
	if _, err := fmt.Sscanf(state, v.stateFormat(), &since.Number, &since.Time); err != nil ||
		v.stateAt(since) != state || since.Number > v.mark.Number {
		return nil, jmap.ErrCannotCalculate
	}
	log, err := v.Store.CardChanges(v.ctx, v.owner, since)
	if errors.Is(err, collection.ErrToken) {
		return nil, jmap.ErrCannotCalculate
	}
	return log[:min(len(log), int(v.mark.Number-since.Number))], err
}

// cardChanges ends a page before a further card, so never between the two entries of a move.
func (v *view) cardChanges(args *jmap.ChangesArgs) (*jmap.ChangesResponse, error) {
	log, err := v.logSince(args.SinceState)
	if err != nil {
		return nil, err
	}
	r, existed, exists := args.Response(v.cardState()), map[string]bool{}, map[string]bool{}
	for i, change := range log {
		if !v.own() && v.book(change.Collection).ID == 0 {
			continue
		}
		id := jmap.FormatID(cardPrefix, change.ID)
		if _, listed := existed[id]; !listed && len(existed) == args.Limit() {
			r.NewState, r.HasMoreChanges = v.stateAt(log[i-1].Mark), true
			break
		} else if !listed {
			existed[id] = change.Existed
		}
		exists[id] = change.Exists
	}
	for _, id := range jmap.SortedKeys(existed) {
		r.Add(id, existed[id], exists[id])
	}
	return r, nil
}
