package part

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/textutil"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/held"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/route"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

func (h heldMail) jobs() []work.Job {
	return []work.Job{{Name: "show held junk to its readers", Effect: work.External, Every: 5 * time.Second,
		Wake: h.store.HeldChanged(), Run: h.serveReaders}}
}

// serveReaders goes on after an error, so that one copy or account stops no other.
func (h heldMail) serveReaders(ctx context.Context) error {
	return errors.Join(
		h.each(ctx, fmt.Sprint("reader = ", held.Pending), h.findReader),
		h.each(ctx, "rescued", h.sendRescued),
		h.each(ctx, "deleted AND NOT rescued", func(ctx context.Context, c held.Copy) error { return h.store.RemoveHeld(ctx, c.ID) }),
		h.makeRoom(ctx),
		h.tellReaders(ctx),
	)
}

// each calls do for the held copies that meet a condition.
func (h heldMail) each(ctx context.Context, condition string, do func(context.Context, held.Copy) error) error {
	ids, err := feature.Query(ctx, h.store, "SELECT id FROM held_copy WHERE "+condition, engine.FirstInteger)
	for _, id := range ids {
		found, failure := h.store.HeldCopies(ctx, held.Filter{ID: id})
		if len(found) > 0 {
			failure = do(ctx, found[0])
		}
		err = cmp.Or(err, failure)
	}
	return err
}

// findReader gives a copy to its keeper, who sees it in Junk unless its address has led to a mailbox in use.
// Nobody sees what was held for an address that is gone, or for an earlier holder.
func (h heldMail) findReader(ctx context.Context, c held.Copy) error {
	to, resolveErr := h.resolve(ctx, c)
	keepers, err := h.store.Keepers(ctx, c.For)
	if err := cmp.Or(resolveErr, err); err != nil {
		return err
	}
	if !to.Known() || len(keepers) == 0 {
		return h.store.ReadHeld(ctx, held.Reading{ID: c.ID, Account: held.Nobody})
	}

	r := held.Reading{ID: c.ID, Account: keepers[0].ID}
	if r.Message, err = h.store.StoredCopy(ctx, c.Trace, r.Account); err != nil {
		return err
	}

	mailboxes, _ := to.Destinations()
	isRead := slices.ContainsFunc(mailboxes, func(a storage.Account) bool { return !a.Disabled || a.ID == r.Account })
	r.Show = !c.Spare || !isRead

	if err := cmp.Or(h.addReaders(ctx, c, &r), h.tellPostmaster(ctx, c, keepers[0])); err != nil {
		return err
	}
	return h.store.ReadHeld(ctx, r)
}

// addReaders finds the accounts of a copy's address that have got the message in Junk.
func (h heldMail) addReaders(ctx context.Context, c held.Copy, r *held.Reading) error {
	arrival, err := h.store.Arrival(ctx, queue.Custody{Trace: c.Trace})
	if err != nil {
		return err
	}

	way, err := arrival.RouteTo(ctx, c.For, func(ctx context.Context, address string) (route.Route, error) {
		to, err := reach.Resolve(ctx, h.store, address)
		return to.Route, err
	})
	if err != nil {
		return err
	}

	for _, own := range arrival.Along(way.Readers(c.For)) {
		if own.Junk {
			r.Readers = append(r.Readers, held.Reader{Account: own.Account, Message: own.Message})
			r.Rescued = r.Rescued || own.Rescued
		}
	}
	return nil
}

// tellPostmaster notes a copy for the postmaster's next notice, if nobody can log in to its keeper.
func (h heldMail) tellPostmaster(ctx context.Context, c held.Copy, reader storage.Account) error {
	if !reader.Disabled {
		return nil
	}

	postmasters, err := h.store.Keepers(ctx, "@"+textutil.DomainOf(reader.Address))
	if err != nil {
		return err
	}

	var notes []keeper.Note
	for _, a := range postmasters {
		notes = append(notes, keeper.Note{Account: a.ID, Fate: keeper.Held, Trace: c.Trace, Mailbox: reader.Address, For: reader.Address})
	}
	return h.store.NoteForKeepers(ctx, sha256.Sum256(fmt.Append(nil, "held for nobody ", c.ID)), notes, nil)
}

// selectExcess finds the oldest shown copies in each Junk folder, as far as they exceed the share ?2 of the quota,
// or take the account's usage to ?3 percent. bytes and n count a copy with the newer ones.
const selectExcess = `SELECT mailbox_id, uid FROM (SELECT a.*, i.mailbox_id, i.uid,
		sum(i.size) OVER newer AS bytes, count(*) OVER newer AS n,
		used_bytes - sum(i.size) OVER whole AS other_bytes, used_messages - count(*) OVER whole AS other_n
	FROM account a CROSS JOIN mailbox b ON b.account_id = a.id AND b.special_use = ?1
	CROSS JOIN mailbox_message i ON i.mailbox_id = b.id
	WHERE a.id IN (SELECT reader FROM held_copy WHERE reader > 0) AND (quota_bytes OR quota_messages)
	AND EXISTS (SELECT 1 FROM held_copy WHERE reader = a.id AND copy = i.message_id AND shown)
	WINDOW whole AS (PARTITION BY a.id), newer AS (whole ORDER BY i.uid DESC))
	WHERE quota_bytes AND (bytes * 100 / quota_bytes > ?2 OR (other_bytes + bytes) * 100 / quota_bytes >= ?3)
	OR quota_messages AND (n > 1 AND n * 100 / quota_messages > ?2 OR (other_n + n) * 100 / quota_messages >= ?3)
	ORDER BY 1, 2`

// makeRoom takes shown copies out of Junk again, so that they fill no mailbox. They stay held.
func (h heldMail) makeRoom(ctx context.Context) error {
	excess, err := feature.Query(ctx, h.store, selectExcess,
		func(st *sqlite.Stmt) [2]int64 { return [2]int64{st.ColumnInt64(0), st.ColumnInt64(1)} },
		string(storage.UseJunk), held.MaxShare, held.MaxUsage)

	for _, item := range excess {
		uid := uint32(item[1])
		err = cmp.Or(err, h.store.RemoveItems(ctx, item[0], []storage.Range{{First: uid, Last: uid}}))
	}
	return err
}
