package calendars

import (
	"cmp"
	"context"
	"errors"

	"trivet/groupware"
	"trivet/internal/protocol/jmap/jscontact"
	"trivet/storage"
	"trivet/storage/collection"
)

const settingRepaired = "contacts.repaired"

// repairCards applies [jscontact.Repair] to all cards, until it has once succeeded. Each repair is an
// ordinary change, so devices fetch the card again and the history has its previous state.
func repairCards(ctx context.Context, store *storage.Store, service *groupware.Service) error {
	if _, err := store.Setting(ctx, settingRepaired); err == nil || storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	accounts, err := store.Accounts(ctx)
	for _, a := range accounts {
		books, listErr := store.Collections.List(ctx, a.ID)
		err = errors.Join(err, listErr)
		for _, book := range books {
			if book.Owner == a.ID && book.Kind == collection.Cards {
				err = errors.Join(err, repairBook(ctx, service.OnBehalfOf(a), book.ID))
			}
		}
	}
	if err != nil {
		return err
	}
	return store.SetSetting(ctx, settingRepaired, []byte("1"))
}

// repairBook goes on after a card that cannot be saved.
func repairBook(ctx context.Context, owner *groupware.User, book int64) (failure error) {
	for card, err := range owner.Objects(ctx, book, groupware.Query{Data: true}) {
		if err != nil {
			return err
		}
		if data := jscontact.Repair(card.Data); data != nil {
			_, err := owner.Put(ctx, book, card.Name, data, groupware.IfMatch(card.ETag))
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}
