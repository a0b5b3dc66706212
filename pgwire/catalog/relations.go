package catalog

import (
	"cmp"
	_ "embed"
	"strings"
	"sync"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

//go:embed relations.txt
var relationsText string

// formerColumns lists columns of earlier PostgreSQL versions that clients still query. SELECT *
// omits them.
var formerColumns = map[string]string{
	"pg_database": "daticulocale:text", "pg_collation": "colliculocale:text",
	"pg_attrdef": "adsrc:text", "pg_class": "relhasoids:bool", "pg_attribute": "attcacheoff:int4",
	"pg_proc": "proisagg:bool proiswindow:bool",
}

// tableFunctions return no rows here.
const tableFunctions = `pg_catalog.pg_get_keywords 0 word:text catcode:char catdesc:text`

// relation is a table or a view of the catalogue. No name is in both namespaces.
type relation struct {
	schema.Table
	namespace string
	oid       int64
}

var relations = sync.OnceValue(func() map[string]*relation {
	all := map[string]*relation{}
	for line := range strings.Lines(relationsText + tableFunctions) {
		words := strings.Fields(line)
		r := &relation{oid: types.Int(words[1])}
		r.namespace, r.Name, _ = strings.Cut(words[0], ".")
		hidden := strings.Fields("tableoid:oid xmin:int8 " + formerColumns[r.Name])
		for i, column := range append(words[2:], hidden...) {
			if name, kind, _ := strings.Cut(column, ":"); r.Column(name) == nil {
				c := &schema.Column{Name: name, Type: columnType(kind), Hidden: i >= len(words)-2}
				r.Columns = append(r.Columns, c)
			}
		}
		all[r.Name] = r
	}
	settings := *all["pg_settings"]
	settings.Name = "pg_show_all_settings"
	all[settings.Name] = &settings
	return all
})

// columnType returns a type by its name in pg_type. An unknown name gives text.
func columnType(name string) types.Type {
	if element, ok := strings.CutPrefix(name, "_"); ok {
		return columnType(element).Array()
	}
	if name == "char" {
		name = `"char"`
	}
	return cmp.Or(types.Named(name), types.Of(types.Text))
}

// Relation implements [bind.System].
func (s *Session) Relation(namespace, name string) *schema.Table {
	r := relations()[strings.ToLower(name)]
	if r == nil || !strings.EqualFold(cmp.Or(namespace, "pg_catalog"), r.namespace) {
		return nil
	}
	return &r.Table
}

// firstView is the lowest OID of a catalogue view. In catalogue tables, numeric columns are never
// NULL.
const firstView = 10_000

// create returns the relation's CREATE TABLE statement.
func (r *relation) create() string {
	columns := make([]string, len(r.Columns))
	for i, c := range r.Columns {
		switch columns[i] = syntax.QuoteName(c.Name); {
		case c.Name == "tableoid":
			columns[i] += " INTEGER DEFAULT " + types.String(r.oid)
		case c.Type.Is(types.Bool), c.Type.IsNumber() && r.oid < firstView:
			columns[i] += " INTEGER DEFAULT 0"
		case c.Type.IsNumber():
			columns[i] += " INTEGER"
		case c.Type.Is(types.RegProc):
			columns[i] += " TEXT DEFAULT '-'"
		case c.Type.Is(types.Byte):
			columns[i] += " TEXT DEFAULT ''"
		default:
			columns[i] += " TEXT"
		}
	}
	return "CREATE TABLE " + r.namespace + "." + r.Name + " (" + strings.Join(columns, ", ") + ")"
}
