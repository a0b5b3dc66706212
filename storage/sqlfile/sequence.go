package sqlfile

import (
	"fmt"
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

const (
	// sequencesQuery lists the columns of a table that own an ascending sequence, with its name.
	sequencesQuery = `SELECT attname, pg_get_serial_sequence(%[1]s, attname) FROM pg_attribute, pg_sequence
		WHERE attrelid = to_regclass(%[1]s) AND attnum > 0 AND NOT attisdropped AND seqincrement > 0
		AND seqrelid = to_regclass(pg_get_serial_sequence(%[1]s, attname))`
	advanceQuery = `SELECT setval(%s, top) FROM (SELECT max(%s) AS top FROM %s) AS keys WHERE top >= (SELECT last_value FROM %s)`
)

// advanceSequences queues the statements after which the table's sequences continue above the imported keys.
// SQLite's dialect needs none.
func (in *Import) advanceSequences() error {
	peer, translates := in.peer.(translatingPeer)
	if !translates {
		return nil
	}

	table := namespace.SQL(in.target.name)
	return peer.Peer.ask(in.ctx, fmt.Sprintf(sequencesQuery, quoteText(table)), func(row []string) {
		column, sequence := row[0], row[1]
		if slices.Contains(in.target.columns, column) {
			sql := fmt.Sprintf(advanceQuery, quoteText(sequence), syntax.QuoteName(column), table, sequence)
			in.add(storage.SQLStatement{SQL: sql})
		}
	})
}
