package sql

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/storage"
	"trivet/web"
)

const (
	firstFields = 3
	maxFields   = 100
	linkPrefix  = "link:" // followed by the name of the referenced table
)

// fieldTypes lists the column types that the form offers. In SQL, $ stands for the column.
var fieldTypes = []struct{ Name, SQL string }{
	{"text", "TEXT"},
	{"integer", "INTEGER CHECK (typeof($) IN ('integer', 'null'))"},
	{"number", "REAL CHECK (typeof($) IN ('real', 'integer', 'null'))"},
	{"boolean", "BOOLEAN CHECK ($ IN (0, 1))"},
	{"date", "DATE CHECK ($ IS date($))"},
	{"json", "TEXT CHECK ($ IS NULL OR json_valid($))"},
}

// tableForm describes a new table, which also gets a primary key "id".
type tableForm struct {
	Database, Name string
	Fields         []tableField
	Added          bool // the last field is new
	Problem        string
	schema         *schema
}

type tableField struct {
	Name, Type       string
	Required, Unique bool
}

// Types returns the available column types.
func (tableForm) Types() any { return fieldTypes }

// Targets returns the tables that a column can refer to.
func (f tableForm) Targets() []*table {
	return slices.DeleteFunc(slices.Clone(f.schema.Tables),
		func(t *table) bool { return t.key() == nil })
}

func (f *tableForm) read(form url.Values) {
	f.Name, f.Added = strings.TrimSpace(form.Get("name")), form.Has("add")
	for i := range maxFields {
		n := strconv.Itoa(i)
		if i >= firstFields && !form.Has("name"+n) {
			if f.Added {
				f.Fields = append(f.Fields, tableField{})
			}
			break
		}
		f.Fields = append(f.Fields, tableField{strings.TrimSpace(form.Get("name" + n)),
			form.Get("type" + n), form.Has("required" + n), form.Has("unique" + n)})
	}
}

// typeOf returns a field's type in SQL, or "" if the type is unknown.
func (f tableForm) typeOf(field tableField) string {
	for _, t := range fieldTypes {
		if t.Name == field.Type {
			return strings.ReplaceAll(t.SQL, "$", quoteColumn(field.Name))
		}
	}
	for _, t := range f.Targets() {
		if linkPrefix+t.Name == field.Type {
			kind := "TEXT"
			if numericType.MatchString(t.key().Type) {
				kind = "INTEGER"
			}
			return kind + " REFERENCES " + quoteColumn(t.Name)
		}
	}
	return ""
}

func (f tableForm) create(ctx context.Context, session storage.SQLSession) error {
	columns := []string{"id INTEGER PRIMARY KEY"}
	for _, field := range f.Fields {
		if field.Name == "" {
			continue
		}
		kind := f.typeOf(field)
		if kind == "" {
			return errStale
		}
		if field.Required {
			kind += " NOT NULL"
		}
		if field.Unique {
			kind += " UNIQUE"
		}
		columns = append(columns, quoteColumn(field.Name)+" "+kind)
	}
	if f.Name == "" || len(columns) == 1 {
		return web.Refusal(storage.KindInvalid, "sql.table-incomplete")
	}
	return each(ctx, session,
		"CREATE TABLE "+quoteColumn(f.Name)+" (\n  "+strings.Join(columns, ",\n  ")+"\n)", ignore)
}

// newTable creates a table, or shows the form, with an extra field if one was requested.
func (c *Console) newTable(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()
	f, status := tableForm{Database: r.PathValue("database")}, http.StatusOK
	session, err := c.open(ctx, v, f.Database, storage.ConsistencyLocal)
	if err != nil {
		return err
	}
	defer session.Close()
	if f.schema, err = readSchema(ctx, session); err != nil {
		return consoleError(err)
	}
	if err := r.ParseForm(); err != nil {
		return &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
	}
	if f.read(r.PostForm); r.Method == http.MethodPost && !f.Added {
		if err = f.create(ctx, session); err == nil {
			http.Redirect(w, r, tableURL(f.Database, f.Name)+"&"+keyWrite+"=1", http.StatusSeeOther)
			return nil
		}
		said, more := v.Wrong(err)
		f.Problem, status = said+" "+more, http.StatusBadRequest
	}
	return c.shell.Render(w, r, v, web.View{Title: "sql.new-table", Page: c.designer, Data: f,
		Status: status, Narrow: true, Styles: []string{"sql.css"}})
}
