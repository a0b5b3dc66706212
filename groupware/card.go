package groupware

import (
	"cmp"
	"context"

	"trivet/storage"
	"trivet/storage/collection"
)

// CardEdit creates, changes, moves or deletes a card within one account.
type CardEdit struct {
	Old  Object // as it was read; zero for a new card
	Book int64
	Data []byte // nil deletes the card
	// Since, if set, requires that the account's card log still ends there.
	Since *collection.Mark
}

// Apply makes the edit in one command, and returns the card's name. The card keeps its ID. It
// fails with [ErrChanged] if the card has changed, and with [ErrToken] if the log has.
func (e CardEdit) Apply(ctx context.Context, u *User) (name string, err error) {
	name = e.Old.Name
	if e.Old.Collection != e.Book {
		name = NewName(collection.Cards)
	}
	return name, u.service.transact(ctx, func(t *transaction) error {
		at, err := u.open(t, cmp.Or(e.Old.Collection, e.Book), cmp.Or(e.Old.Name, name), IfMatch(e.Old.ETag))
		if err != nil || at.in.Kind != collection.Cards {
			return cmp.Or(err, notFound("address book"))
		}
		owner, id := at.in.Owner, at.ID
		if err := t.guardCards(owner, e.Since); err != nil || e.Data == nil {
			return cmp.Or(err, u.remove(t, at, Condition{}))
		}
		if at.in.ID != e.Book {
			t.delete(at)
			if at, err = u.open(t, e.Book, name, IfMatch("")); err != nil || at.in.Owner != owner {
				return cmp.Or(err, notFound("address book"))
			}
		}
		if _, err = u.save(t, at, e.Data, Condition{}); err == nil {
			t.change.Puts[len(t.change.Puts)-1].Moved = id
		}
		return err
	})
}

// guardCards makes the transaction depend on an account's cards being as they were at a mark.
func (t *transaction) guardCards(owner int64, since *collection.Mark) error {
	if since == nil {
		return nil
	}
	all, listErr := t.store.List(t.ctx, owner)
	for _, c := range all {
		if c.Owner == owner && c.Kind == collection.Cards {
			t.change.Guards = append(t.change.Guards, collection.Guard{Collection: c.ID, ModSeq: c.ModSeq})
		}
	}
	now, err := t.store.CardMark(t.ctx, owner)
	if err == nil && now != *since {
		err = refuse(storage.KindExists, ErrToken, "")
	}
	return cmp.Or(listErr, err)
}
