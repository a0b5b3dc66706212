package sqlfile

import (
	"fmt"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/textutil"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/csvtype"
	pgschema "trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// widenedCopy names the table that holds the rows while theirs is made again.
const widenedCopy = "trivet_widened"

func errNotWidened(column, format string, args ...any) error {
	return &storage.SQLError{State: "42P16", Message: "column " + column + " cannot be widened: " + fmt.Sprintf(format, args...),
		Hint: "change the table with SQL, or import into a new one"}
}

// widens reports whether the import of a table's file may change the type of a column.
func (f File) widens() bool {
	return slices.ContainsFunc(f.Layout.Columns, func(c sheet.Column) bool { return c.Widen != "" })
}

// widening is a column of the table with its next type.
type widening struct{ name, declared, wider string }

// widen returns the statements that give the table's columns the types that the layout asks for.
func (in *Import) widen() (list []storage.SQLStatement, err error) {
	all, err := in.widenings()
	if err != nil || len(all) == 0 {
		return nil, err
	}

	var statements []string
	if in.translates() {
		for _, w := range all {
			statements = append(statements, fmt.Sprintf("ALTER TABLE %s ALTER COLUMN %s TYPE %s USING %[2]s::text::%[3]s",
				syntax.QuoteName(in.file.Table), syntax.QuoteName(w.name), w.wider))
		}
	} else if statements, err = in.rebuild(all); err != nil {
		return nil, err
	}

	for _, sql := range statements {
		list = append(list, storage.SQLStatement{SQL: sql})
	}
	return list, nil
}

// widenForNow widens the table, if the layout asks for that, in a transaction that undo rolls back.
func (in *Import) widenForNow() (undo func(), _ error) {
	widen, err := in.widen()
	if err != nil || widen == nil {
		return func() {}, err
	}

	if err = in.peer.send(in.ctx, append(in.begin(), widen...)); err == nil {
		err = in.findTarget()
	}
	if err != nil {
		in.rollback()
	}
	return in.rollback, err
}

// widenings returns the columns that have yet to be widened. It fails if one would lose values.
func (in *Import) widenings() (all []widening, _ error) {
	if in.file.Layout == nil {
		return nil, nil
	}

	for _, c := range in.file.Layout.Columns {
		if c.Widen == "" {
			continue
		}

		w, err := in.wideningOf(c)
		if err != nil {
			return nil, err
		}
		if !strings.EqualFold(w.declared, w.wider) { // or else an interrupted import has done it
			all = append(all, w)
		}
	}
	return all, nil
}

func (in *Import) wideningOf(c sheet.Column) (widening, error) {
	w, isKey := widening{wider: c.Widen}, false
	query := "SELECT name, type, CAST(pk AS TEXT) FROM pragma_table_info(" + quoteText(in.file.Table) + ") WHERE name = " +
		quoteText(c.Name) + " COLLATE NOCASE"
	err := in.peer.ask(in.ctx, query, func(row []string) {
		w.name = row[0]
		w.declared = dialect.TypeName(row[1])
		isKey = row[2] != "0"
	})
	if err != nil || strings.EqualFold(w.declared, w.wider) {
		return w, err
	}

	values, err := in.askNumber(fmt.Sprintf("SELECT count(%s) FROM %s", syntax.QuoteName(w.name), syntax.QuoteName(in.file.Table)))
	switch {
	case err != nil:
		return w, err
	case isKey:
		return w, errNotWidened(c.Name, "it is part of the primary key")
	case !slices.Contains(csvtype.Widenings(w.declared, values == 0), w.wider):
		return w, errNotWidened(c.Name, "%s is not wider than %s", w.wider, strings.ToLower(w.declared))
	}
	return w, nil
}

// rebuild returns the statements that make a table of SQLite again, with other types. It keeps the rowids, the
// indexes, the triggers and the counter.
func (in *Import) rebuild(all []widening) ([]string, error) {
	table, name := quoteText(in.file.Table)+" COLLATE NOCASE", syntax.QuoteName(in.file.Table)
	referring, err := in.askNumber(`SELECT count(*) FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
		WHERE t.type = 'table' AND k."table" = ` + table)
	if err != nil {
		return nil, err
	}
	if referring > 0 { // dropping the table would run their actions
		return nil, errNotWidened(all[0].name, "foreign keys refer to its table")
	}

	var create string
	var tail []string
	err = in.peer.ask(in.ctx, "SELECT type, sql FROM sqlite_schema WHERE sql NOT NULL AND tbl_name = "+table+" ORDER BY rowid", func(row []string) {
		if row[0] == "table" {
			create = row[1]
		} else {
			tail = append(tail, row[1])
		}
	})
	if err != nil {
		return nil, err
	}
	for _, w := range all {
		if create, err = w.applyTo(create); err != nil {
			return nil, err
		}
	}

	var columns []string
	if !definitionOf(create).has("WITHOUT", "ROWID") {
		columns = append(columns, "_rowid_")
	}
	err = in.peer.ask(in.ctx, "SELECT name FROM pragma_table_info("+quoteText(in.file.Table)+")",
		func(row []string) { columns = append(columns, syntax.QuoteName(row[0])) })
	if err == nil && definitionOf(create).has("AUTOINCREMENT") {
		err = in.peer.ask(in.ctx, "SELECT quote(name), quote(seq) FROM sqlite_sequence WHERE name = "+table, func(row []string) {
			tail = append(tail, "DELETE FROM sqlite_sequence WHERE name = "+row[0],
				"INSERT INTO sqlite_sequence (name, seq) VALUES ("+row[0]+", "+row[1]+")")
		})
	}

	list := strings.Join(columns, ", ")
	return append([]string{
		"CREATE TABLE " + widenedCopy + " AS SELECT " + list + " FROM " + name,
		"DROP TABLE " + name,
		create,
		"INSERT INTO " + name + " (" + list + ") SELECT * FROM " + widenedCopy,
		"DROP TABLE " + widenedCopy,
	}, tail...), err
}

// applyTo returns a CREATE TABLE of SQLite with the wider type.
func (w widening) applyTo(create string) (string, error) {
	tokens := definitionOf(create)
	if strings.Contains(create, pgschema.StrictMark) {
		return "", errNotWidened(w.name, "its table has PostgreSQL's types, so it needs ALTER TABLE … ALTER COLUMN … TYPE %s", w.wider)
	}
	if !tokens.has("CREATE", "TABLE") || tokens[len(tokens)-1].Is("STRICT") && w.wider != "text" {
		return "", errNotWidened(w.name, "its table cannot have the type %s", w.wider)
	}

	depth := 0
	for i, t := range tokens {
		isFirst := depth == 1 && (tokens[i-1].Is("(") || tokens[i-1].Is(","))
		rest, isTyped := textutil.CutPrefixFold(strings.TrimSpace(create[t.End():]), w.declared)
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case isFirst && strings.EqualFold(t.Value(), w.name) && isTyped:
			return create[:t.End()] + " " + strings.ToUpper(w.wider) + rest, nil
		}
	}
	return "", errNotWidened(w.name, "its type was not found in the table's definition")
}
