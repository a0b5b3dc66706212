package catalog

import (
	"cmp"
	_ "embed"
	"reflect"
	"slices"
	"strings"
	"sync"

	"trivet/pgsql/schema"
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

// tableFunctions return no rows here, unless they are derived. One that has the name of a view ends in ().
const tableFunctions = `pg_catalog.pg_available_extensions() 0 name:name default_version:text comment:text
pg_catalog.pg_get_keywords 0 word:text catcode:char catdesc:text
pg_catalog.pg_options_to_table 0 option_name:text option_value:text
pg_catalog.aclexplode 0 grantor:oid grantee:oid privilege_type:text is_grantable:bool`

// relation is a table or a view of the catalogue. No name is in both namespaces.
type relation struct {
	schema.Table
	namespace string
	oid       int64
	places    map[string]int // of the columns
	defaults  []any
}

var relations = sync.OnceValue(func() map[string]*relation {
	all := map[string]*relation{}
	for line := range strings.Lines(relationsText + tableFunctions) {
		words := strings.Fields(line)
		r := &relation{oid: types.Int(words[1]), places: map[string]int{}}
		r.namespace, r.Name, _ = strings.Cut(words[0], ".")
		hidden := strings.Fields("tableoid:oid xmin:int8 " + formerColumns[r.Name])
		for i, column := range append(words[2:], hidden...) {
			if name, kind, _ := strings.Cut(column, ":"); r.Column(name) == nil {
				c := &schema.Column{Name: name, Type: columnType(kind), Hidden: i >= len(words)-2}
				r.places[name] = len(r.Columns)
				r.Columns, r.defaults = append(r.Columns, c), append(r.defaults, r.defaultOf(c))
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
	if r == nil && namespace == "" && s.dumping() {
		return s.sequenceTable(name)
	} else if r == nil || !strings.EqualFold(cmp.Or(namespace, "pg_catalog"), r.namespace) {
		return nil
	}
	return &r.Table
}

// firstView is the lowest OID of a catalogue view. In catalogue tables, numeric columns are never
// NULL.
const firstView = 10_000

// defaultOf returns the value that a column has unless a row gives another.
func (r *relation) defaultOf(c *schema.Column) any {
	switch {
	case c.Name == "tableoid":
		return r.oid
	case c.Type.Is(types.Bool), c.Type.IsNumber() && r.oid < firstView:
		return int64(0)
	case c.Type.Is(types.RegProc):
		return "-"
	case c.Type.Is(types.Byte):
		return ""
	}
	return nil
}

// values returns the stored values of a row, in the order of the columns.
func (r *relation) values(row Row, database, namespace string) []any {
	values := slices.Clone(r.defaults)
	for name, v := range row {
		if at, ok := r.places[name]; ok {
			values[at] = stored(v, r.Columns[at].Type)
		}
		of, named := strings.CutSuffix(name, "_name")
		if !named || v == nil {
			continue
		}
		if at, ok := r.places[of+"_catalog"]; ok {
			values[at] = database
		}
		if at, ok := r.places[of+"_schema"]; ok && row[of+"_schema"] == nil {
			values[at] = namespace
		}
	}
	return values
}

func isNumeric(t types.Type) bool { return t.IsNumber() || t.Is(types.Bool) }

// stored converts a value to the storage class of a catalogue column.
func stored(v any, t types.Type) any {
	switch given := reflect.ValueOf(v); {
	case v == true:
		v = int64(1)
	case v == false:
		v = int64(0)
	case given.CanInt():
		v = given.Int()
	case given.CanUint():
		v = int64(given.Uint())
	}
	if n, ok := v.(int64); ok && !isNumeric(t) && !t.IsReference() {
		return types.String(n)
	}
	return v
}
