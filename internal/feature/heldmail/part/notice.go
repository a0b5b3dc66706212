package part

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/mail/held"
	"trivet/internal/mail/notice"
)

// untold describes the held copies of which an account has not heard.
type untold struct {
	account, first, last int64
	address              string
	count                int
	heldFor              string // a sender chooses the addresses of a catch-all, so those are left out
}

const selectUntold = `SELECT reader, min(h.id), max(h.id), a.address, count(DISTINCT copy), group_concat(DISTINCT iif(
	on_for IN (SELECT address FROM account) OR on_for IN (SELECT address FROM alias) OR on_for IN (SELECT address FROM mail_group),
	on_for, '*' || substr(on_for, length(rtrim(on_for, replace(on_for, '@', ''))))))
	FROM held_copy h CROSS JOIN account a ON a.id = reader WHERE untold GROUP BY reader`

func (h heldMail) tellReaders(ctx context.Context) error {
	all, err := feature.Query(ctx, h.store, selectUntold, func(st *sqlite.Stmt) untold {
		return untold{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnText(3), st.ColumnInt(4), st.ColumnText(5)}
	})

	for _, u := range all {
		err = cmp.Or(err, h.tell(ctx, u))
	}
	return err
}

// tell sends a notice, unless the account has had one lately. It follows the account's forward, so it quotes
// nothing of the junk.
func (h heldMail) tell(ctx context.Context, u untold) error {
	if _, had, err := h.store.Scripts().Marked(ctx, u.account, held.NoticeMark); had || err != nil {
		return err
	}

	t := notice.Texts(ctx, h.store, u.account)
	text := t("held.text", strings.ReplaceAll(u.heldFor, ",", ", "), u.address)
	if link, err := h.notifier.PageURL("/mail"); err == nil { // without HTTPS there is no link
		text += "\n\n" + link
	}

	if err := h.notifier.Notify(ctx, fmt.Sprint("held mail ", u.first), u.address, t("held.subject", u.count), text); err != nil {
		return err
	}
	return h.store.ToldHeld(ctx, u.account, u.last)
}
