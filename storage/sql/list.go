package sql

import (
	"context"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/paging"
	"trivet/storage/engine"
)

// States selects which databases are listed.
type States struct{ Live, Dropped bool }

// ListDatabases returns a page of the databases, by name.
func (s *Store) ListDatabases(
	ctx context.Context, which States, page paging.Request,
) ([]Database, error) {
	return s.databasesWhere(ctx, page, "iif(d.dropped = 0, ?, ?)", which.Live, which.Dropped)
}

// searchedText is the SQL expression that a database search matches against.
const searchedText = `concat_ws(' ', d.name, a.address, d.quarantine,
	(SELECT group_concat(address, ' ') FROM database_grant JOIN account ON id = account_id
	WHERE database_id = d.id))`

func (s *Store) databasesWhere(
	ctx context.Context, page paging.Request, where string, args ...any,
) ([]Database, error) {
	found, words, err := page.Where(searchedText)
	if err != nil {
		return nil, engine.Fail("list databases", engine.KindInvalid, err.Error())
	}

	all := []Database{}
	changed := []uint64{}
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		err := c.Rows(`SELECT d.id, d.name, ifnull(a.address, ''), d.quota, d.pages * 4096,
			d.version, d.created, d.dropped, d.feed <> 0, d.quarantine, d.changed FROM database d
			LEFT JOIN account a ON a.id = d.owner_id WHERE `+where+` AND `+found+`
			ORDER BY d.name, d.dropped LIMIT ? OFFSET ?`, func(st *sqlite.Stmt) bool {
			d := Database{ID: st.ColumnInt64(0), Name: st.ColumnText(1), Owner: st.ColumnText(2),
				Quota: st.ColumnInt64(3), Bytes: st.ColumnInt64(4),
				Version: uint64(st.ColumnInt64(5)), Feed: st.ColumnBool(8),
				Quarantine: st.ColumnText(9), Created: time.UnixMilli(st.ColumnInt64(6)).UTC(),
				Grants: []DatabaseGrant{}}
			d.Behind = s.engine.Machine().BehindCopies()[d.ID].Reason

			if at := st.ColumnInt64(7); at != 0 {
				gone := time.UnixMilli(at).UTC()
				d.Dropped = &gone
			}

			all = append(all, d)
			changed = append(changed, uint64(st.ColumnInt64(10)))
			return true
		}, slices.Concat(args, words, page.Bounds())...)
		if err != nil {
			return err
		}

		for i := range all {
			if err := readGrants(c, &all[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return all, engine.ReadError("list databases", err)
	}

	for i, d := range all {
		if d.Behind == "" { // one unreadable file must not hide the other databases
			all[i].Dialect, _ = s.dialectOf(ctx, d.ID, changed[i])
		}
	}
	return all, nil
}

func readGrants(c *engine.Conn, d *Database) error {
	return c.Rows(`SELECT address, privilege FROM database_grant JOIN account ON id = account_id
		WHERE database_id = ? ORDER BY address`, func(st *sqlite.Stmt) bool {
		d.Grants = append(d.Grants,
			DatabaseGrant{st.ColumnText(0), Privilege(st.ColumnInt64(1)).String()})
		return true
	}, d.ID)
}

// Totals count the databases that are not dropped.
type Totals struct {
	Databases   int      `json:"databases"`
	Bytes       int64    `json:"bytes"`
	Quarantined []string `json:"quarantined"`
}

// DatabaseTotals returns the number and size of the databases that are not dropped.
func (s *Store) DatabaseTotals(ctx context.Context) (t Totals, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT count(*), sum(pages) * 4096,
			group_concat(name, ' ' ORDER BY name) FILTER (WHERE quarantine <> '')
			FROM database WHERE dropped = 0`, func(st *sqlite.Stmt) bool {
			t = Totals{st.ColumnInt(0), st.ColumnInt64(1), strings.Fields(st.ColumnText(2))}
			return false
		})
	})

	return t, engine.ReadError("count databases", err)
}
