package sql

import (
	"context"
	"hash/maphash"
	"math"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

var viewSuppression = viewTable{name: "suppression",
	text: "Recipients that outboxes and the mail API skip. An account sees its own list.",
	columns: []viewColumn{
		{"account", kindText, 0, "address of the sending account"},
		{"address", kindText, 0, "the recipient, in lower case"},
		{"list", kindText, 0, "NULL: all mail"},
		{"reason", kindText, 0, "bounce, complaint, unsubscribe or manual"},
		{"detail", kindText, 0, "the reply that has caused it"},
		{"created", kindTime, 0, ""},
		{"expires", kindTime, 0, "NULL: never"},
	},
	rows: func(v *viewer, _ context.Context, _ viewQuery) (pages, error) { return v.suppressions(), nil }}

type suppressionKey struct {
	account       int64
	address, list string
}

var suppressionSeed = maphash.MakeSeed()

func (v *viewer) suppressions() pages {
	after := suppressionKey{account: v.id}
	lastAccount := v.id
	if v.seesAll {
		after.account, lastAccount = 0, math.MaxInt64
	}

	return func(ctx context.Context) ([]record, error) {
		v.work.overhead += readCost
		return engine.List(ctx, v.store.engine, `SELECT account_id, s.address, list, a.address, reason, detail,
			s.created, expires FROM suppression s CROSS JOIN account a ON a.id = account_id
			WHERE (account_id, s.address, list) > (?, ?, ?) AND account_id <= ? AND expires NOT BETWEEN 1 AND ?
			ORDER BY 1, 2, 3 LIMIT ?`, func(st *sqlite.Stmt) record {
			v.work.rows++
			after = suppressionKey{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)}
			return record{int64(maphash.Comparable(suppressionSeed, after)), viewRow{st.ColumnText(3), after.address,
				orNull(after.list), st.ColumnText(4), orNull(st.ColumnText(5)), millisValue(st.ColumnInt64(6)),
				millisValue(st.ColumnInt64(7))}}
		}, after.account, after.address, after.list, lastAccount, v.store.engine.Now().UnixMilli(), viewPage)
	}
}
