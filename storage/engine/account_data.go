package engine

import (
	"cmp"
	"context"
	"slices"

	"zombiezen.com/go/sqlite"
)

// AccountData is a consistent export of all rows and files that belong to an account.
type AccountData struct {
	Tables map[string][]map[string]any
	Files  []AccountFile
}

// AccountFile is a row of [Table.Files].
type AccountFile struct {
	Path    string
	Data    []byte
	Message int64 // ID of the message body with the content, or 0 if Data has it
}

// secretColumns are omitted from exports. So are all BLOBs, which hold keys, hashes and verifiers.
var secretColumns = []string{"password", "secret", "token"}

// AccountData returns the rows and files of an account.
func (e *Engine) AccountData(ctx context.Context, account int64) (AccountData, error) {
	data := AccountData{Tables: map[string][]map[string]any{}}
	err := e.Snapshot(ctx, func(c *Conn) error {
		for _, table := range e.machine.tables {
			if err := data.addRows(c, table, account); err != nil {
				return err
			}
			if err := data.addFiles(c, table, account); err != nil {
				return err
			}
		}
		return nil
	})

	return data, ReadError("export the account", err)
}

// addRows adds an account's rows of a table. It skips a table that has neither [Table.Export] nor a
// column account_id.
func (d *AccountData) addRows(c *Conn, table Table, account int64) error {
	has, err := c.Row("SELECT 1 FROM pragma_table_info(?) WHERE name = 'account_id'", nil,
		table.Name)
	if err != nil || !has && table.Export == "" {
		return err
	}

	query := table.Export
	if query == "" {
		query = "SELECT * FROM " + table.Name + " WHERE account_id = ? ORDER BY " + table.Key
	}

	return c.Rows(query, func(st *sqlite.Stmt) bool {
		d.Tables[table.Name] = append(d.Tables[table.Name], exportRow(st))
		return true
	}, account)
}

// exportRow returns a row by column name, without secretColumns, BLOBs and NULLs.
func exportRow(st *sqlite.Stmt) map[string]any {
	row := map[string]any{}
	for i := range st.ColumnCount() {
		name := st.ColumnName(i)
		if slices.Contains(secretColumns, name) {
			continue
		}

		switch st.ColumnType(i) {
		case sqlite.TypeInteger:
			row[name] = st.ColumnInt64(i)
		case sqlite.TypeFloat:
			row[name] = st.ColumnFloat(i)
		case sqlite.TypeText:
			row[name] = st.ColumnText(i)
		}
	}
	return row
}

func (d *AccountData) addFiles(c *Conn, table Table, account int64) error {
	if table.Files == "" {
		return nil
	}

	var damage error
	err := c.Rows(table.Files, func(st *sqlite.Stmt) bool {
		file := AccountFile{Path: st.ColumnText(0)}
		if st.ColumnType(1) == sqlite.TypeInteger {
			file.Message = st.ColumnInt64(1)
		} else {
			file.Data = ColumnBytes(st, 1)
		}

		if table.Unpack != nil {
			file.Data, damage = table.Unpack(file.Data, st.ColumnInt64(2))
		}

		d.Files = append(d.Files, file)
		return damage == nil
	}, account)
	return cmp.Or(err, damage)
}
