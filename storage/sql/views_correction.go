package sql

import (
	"context"
	"hash/maphash"
	"math"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature/correction/state"
	"trivet/storage/engine"
)

var viewCorrection = viewTable{name: "spam_correction",
	text: "Senders that users have allowed or blocked, a row for each origin. An account sees its own.",
	columns: []viewColumn{
		{"account", kindText, 0, "address of the receiving account"},
		{"sender", kindText, 0, "the From address, in lower case"},
		{"action", kindText, 0, "accept or junk"},
		{"cause", kindText, 0, "junk, not-junk, reply or import"},
		{"kind", kindText, 0, "of the origin: author, signer, envelope or network"},
		{"name", kindText, 0, "its domain or network"},
		{"at", kindTime, 0, ""},
		{"reply_to", kindText, 0, "the only writer to whom it applies, or empty"},
	},
	rows: func(v *viewer, _ context.Context, _ viewQuery) (pages, error) { return v.corrections(), nil }}

type correctionKey struct {
	account             int64
	address, kind, name string
}

var correctionSeed = maphash.MakeSeed()

func (v *viewer) corrections() pages {
	after := correctionKey{account: v.id}
	lastAccount := v.id
	if v.seesAll {
		after.account, lastAccount = 0, math.MaxInt64
	}

	return func(ctx context.Context) ([]record, error) {
		v.work.overhead += readCost
		return engine.List(ctx, v.store.engine, `SELECT account_id, c.address, c.kind, c.name, a.address,
			iif(cause = 'junk', 'junk', 'accept'), cause, at FROM spam_correction c CROSS JOIN account a ON a.id = account_id
			WHERE (account_id, c.address, c.kind, c.name) > (?, ?, ?, ?) AND account_id <= ? AND cause <> 'undone'
			ORDER BY 1, 2, 3, 4 LIMIT ?`, func(st *sqlite.Stmt) record {
			v.work.rows++
			after = correctionKey{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3)}
			origin, writer := state.Origin{Name: after.name}.Split()
			return record{int64(maphash.Comparable(correctionSeed, after)), viewRow{st.ColumnText(4), after.address,
				st.ColumnText(5), st.ColumnText(6), after.kind, origin.Name, millisValue(st.ColumnInt64(7)), writer}}
		}, after.account, after.address, after.kind, after.name, lastAccount, viewPage)
	}
}
