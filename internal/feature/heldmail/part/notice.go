package part

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/mail/held"
	"trivet/internal/mail/keeper"
	"trivet/storage/engine"
)

// untold holds the held copies and notes, in some range of IDs, that an account has not heard of.
type untold struct {
	keeper.Notice
	first, last int64
}

func (u *untold) cover(first, last int64) {
	u.first, u.last = min(cmp.Or(u.first, first), first), max(u.last, last)
}

const (
	selectUntoldAccounts = `SELECT reader FROM held_copy WHERE untold AND reader IN (SELECT id FROM account)
		UNION SELECT DISTINCT account_id FROM keeper_note`

	// A sender chooses the addresses of a catch-all, so those are left out.
	selectUntoldCopies = `SELECT min(id), max(id), count(DISTINCT copy), group_concat(DISTINCT iif(
		on_for IN (SELECT address FROM account) OR on_for IN (SELECT address FROM alias) OR on_for IN (SELECT address FROM mail_group),
		on_for, '*' || substr(on_for, length(rtrim(on_for, replace(on_for, '@', ''))))))
		FROM held_copy WHERE untold AND reader = ? GROUP BY reader`

	selectNotes = "SELECT id, fate, trace, mailbox, on_for, target, status FROM keeper_note WHERE account_id = ?"
)

func (h heldMail) tellReaders(ctx context.Context) error {
	accounts, err := feature.Query(ctx, h.store, selectUntoldAccounts, engine.FirstInteger)
	for _, account := range accounts {
		err = cmp.Or(err, h.tell(ctx, account))
	}
	return err
}

// tell sends an account one notice of all that was held or kept, unless it has had one lately.
func (h heldMail) tell(ctx context.Context, id int64) error {
	if _, had, err := h.store.Scripts().Marked(ctx, id, held.NoticeMark); had || err != nil {
		return err
	}

	account, err := h.store.Account(ctx, id)
	if err != nil {
		return err
	}
	u, err := h.readUntold(ctx, id)
	if err != nil || u.last == 0 {
		return err
	}

	u.Link, _ = h.pageURL("/mail") // without HTTPS there is no link
	if err := h.submitter().TellKeeper(ctx, sha256.Sum256(fmt.Append(nil, "held mail ", u.first)), account, u.Notice); err != nil {
		return err
	}
	return h.store.ToldHeld(ctx, id, u.last)
}

func (h heldMail) readUntold(ctx context.Context, account int64) (u untold, _ error) {
	_, err := feature.Query(ctx, h.store, selectUntoldCopies, func(st *sqlite.Stmt) bool {
		u.cover(st.ColumnInt64(0), st.ColumnInt64(1))
		u.Held, u.HeldFor = st.ColumnInt(2), strings.ReplaceAll(st.ColumnText(3), ",", ", ")
		return true
	}, account)
	if err != nil {
		return u, err
	}

	u.Notes, err = feature.Query(ctx, h.store, selectNotes, func(st *sqlite.Stmt) keeper.Note {
		u.cover(st.ColumnInt64(0), st.ColumnInt64(0))
		return keeper.Note{Fate: keeper.Fate(st.ColumnText(1)), Trace: st.ColumnText(2), Mailbox: st.ColumnText(3),
			For: st.ColumnText(4), Target: st.ColumnText(5), Status: st.ColumnText(6)}
	}, account)
	return u, err
}
