package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/portable"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

const (
	heapOID  = 2
	btreeOID = 403
	classOID = 1259 // of pg_class
)

// addObjects adds the objects of the database.
func (c *catalog) addObjects() {
	tables := map[string]*schema.Table{}
	for _, o := range c.objects {
		if o.Name == schema.NotesTable || o.Name == schema.DialectView ||
			c.exact && o.Kind != "trigger" && strings.HasPrefix(o.Name, "trivet_") {
			continue
		} else if t := tables[strings.ToLower(o.Table)]; t != nil {
			t.Dependents = append(t.Dependents, o)
		} else if o.Kind == "table" || o.Kind == "view" && o.Counting() == nil {
			tables[strings.ToLower(o.Name)] = c.schema.Describe(o)
		}
	}
	var sorted []*schema.Table
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		sorted = append(sorted, tables[name])
		c.oid("class", tables[name].Name)
	}
	if c.dumping {
		portable.CountRowids(sorted)
	}
	c.sequences = pgsql.Must(c.schema.Sequences(sorted))
	c.addRoutines()
	for _, t := range sorted {
		c.addTable(t)
		c.addConstraints(t, tables)
	}
	for _, q := range c.sequences {
		c.addSequence(q, tables[strings.ToLower(q.Table)])
	}
	c.addNotes(tables)
}

// oid returns the [OID] of a database object. After a hash collision, it uses the next free number.
func (c *catalog) oid(kind, name string) int64 {
	key := kind + " " + strings.ToLower(name)
	if c.oids[key] == 0 {
		oid := OID(kind, name)
		for c.names[oid] != "" {
			oid++
		}
		c.oids[key], c.names[oid] = oid, syntax.Identifier(name)
	}
	return c.oids[key]
}

// find returns the OID of a database object, or 0 if there is none.
func (c *catalog) find(kind, name string) int64 { return c.oids[kind+" "+strings.ToLower(name)] }

func (c *catalog) addClass(name, kind string, row Row) int64 {
	oid := c.oid("class", name)
	maps.Copy(row, Row{"oid": oid, "relname": name, "relkind": kind, "relnamespace": publicOID,
		"relowner": c.owner(), "reltuples": -1, "relpersistence": "p", "relispopulated": true,
		"relreplident": "d"})
	c.add("pg_class", row)
	return oid
}

func yesNo(yes bool) string {
	if yes {
		return "YES"
	}
	return "NO"
}

func (c *catalog) addTable(t *schema.Table) {
	view, kind, tableType := t.Kind == "view" || c.allViews, "r", "BASE TABLE"
	if view {
		kind, tableType = "v", "VIEW"
	}
	checks := slices.DeleteFunc(slices.Clone(t.Constraints), func(k *schema.Constraint) bool {
		return !isCheck(k)
	})
	// Clients read relhastriggers as "may have triggers", and look for foreign keys only if it is
	// set. They tell tables from indexes by reltype.
	oid := c.addClass(t.Name, kind, Row{"relam": heapOID, "relnatts": len(t.Columns),
		"reltype":     c.oid("row", t.Name),
		"relhasrules": t.Kind == "view", "relhasindex": !view, "relhastriggers": true, "relchecks": len(checks)})
	row := Row{"table_name": t.Name, "table_type": tableType, "is_insertable_into": yesNo(!view),
		"is_typed": "NO", "schemaname": "public", "tablename": t.Name, "tableowner": Owner,
		"hasindexes": t.Indexes() != nil, "hastriggers": c.addTriggers(t, oid)}
	if c.add("tables", row); view {
		c.addView(t, oid)
	} else {
		c.add("pg_tables", row)
	}
	for i, kind := range c.texts.Types(t) {
		if !t.Columns[i].Hidden {
			c.addColumn(t, t.Columns[i], kind)
		}
	}
}

func (c *catalog) addView(t *schema.Table, oid int64) {
	query, err := c.texts.View(t)
	if err != nil {
		c.refusals[oid] = err
	}
	c.definitions[[2]int64{oid}] = query
	c.addRule(t, oid, query)
	c.add("views", Row{"table_name": t.Name, "view_definition": query, "is_updatable": "NO"})
	c.add("pg_views", Row{"schemaname": "public", "viewname": t.Name, "viewowner": Owner,
		"definition": query})
}

// addRule adds the rule that PostgreSQL implements a view with. It has the view's dependencies.
func (c *catalog) addRule(t *schema.Table, view int64, query string) {
	rule := object{"pg_rewrite", c.oid("rule", t.Name)}
	c.add("pg_rewrite", Row{"oid": rule.oid, "rulename": "_RETURN", "ev_class": view,
		"ev_type": "1", "ev_enabled": "O", "is_instead": true})
	c.add("pg_depend", Row{"classid": relations()[rule.relation].oid, "objid": rule.oid,
		"refclassid": classOID, "refobjid": view, "deptype": "i"})
	c.mention(rule, query)
}

func (c *catalog) addTriggers(t *schema.Table, table int64) (found bool) {
	if c.exact {
		return c.addFunctionTriggers(t, table)
	}
	for _, o := range t.Dependents {
		if o.Kind == "trigger" {
			oid := c.oid("trigger", o.Name)
			c.definitions[[2]int64{oid}], found = o.SQL, true
			c.add("pg_trigger", Row{"oid": oid, "tgrelid": table, "tgname": o.Name,
				"tgenabled": "O"})
		}
	}
	return found
}

// place returns a column's number, from 1, or 0 if there is no such column.
func place(t *schema.Table, column string) int64 {
	return int64(slices.Index(t.Columns, t.Column(column)) + 1)
}

func (c *catalog) addColumn(t *schema.Table, column *schema.Column, kind types.Type) {
	kind.OID = cmp.Or(kind.OID, types.Text)
	table, at, info := c.oid("class", t.Name), place(t, column.Name), kind.Info()
	row := sizes(kind)
	maps.Copy(row, Row{"attrelid": table, "attname": column.Name, "attnum": at, "attlen": info.Size,
		"atttypid": int64(kind.OID), "atttypmod": kind.Modifier(), "attnotnull": t.Required(column),
		"attstattarget": -1, "attislocal": true, "attstorage": storageOf(info), "attalign": "i",
		"table_name": t.Name, "column_name": column.Name, "ordinal_position": at,
		"is_nullable": yesNo(!t.Required(column)), "data_type": info.SQL, "udt_name": info.Name,
		"udt_schema": "pg_catalog", "is_identity": "NO", "is_generated": "NEVER",
		"is_updatable": "YES"})
	if enum := t.Marked(column, schema.EnumMark); enum != nil {
		name := strings.TrimPrefix(enum.Name, schema.EnumMark)
		info.SQL = syntax.Identifier(name)
		maps.Copy(row, Row{"atttypid": c.oid("type", name), "attstorage": "p", "attlen": 4, "data_type": "USER-DEFINED",
			"udt_name": name, "udt_schema": "public"})
	} else if kind.IsArray() {
		row["data_type"], row["attndims"] = "ARRAY", 1
	}
	value := c.defaultOf(t, column, info.SQL)
	if generated := t.Clause(column, syntax.Generated); generated != nil {
		value = c.texts.Expression(t, generated)
		row["attgenerated"], row["is_generated"], row["generation_expression"] = "s", "ALWAYS",
			value
	} else if t.Marked(column, schema.IdentityMark) != nil {
		row["attidentity"], row["is_identity"], row["identity_generation"] = "d", "YES",
			"BY DEFAULT"
	} else if value != "" {
		row["column_default"] = value
	}
	if row["atthasdef"] = value != ""; value != "" {
		oid := c.oid("default", t.Name+"."+column.Name)
		c.add("pg_attrdef", Row{"oid": oid, "adrelid": table, "adnum": at, "adbin": value,
			"adsrc": value})
		c.mention(object{"pg_attrdef", oid}, value)
	}
	c.add("pg_attribute", row)
	c.add("columns", row)
}

// sizes returns the length and precision columns of information_schema for a type.
func sizes(t types.Type) Row {
	switch bits := 8 * t.Info().Size; {
	case t.IsText() && t.Sized:
		return Row{"character_maximum_length": t.Size}
	case t.Is(types.Numeric) && t.Size > 0:
		return Row{"numeric_precision": t.Size, "numeric_scale": t.Scale,
			"numeric_precision_radix": 10}
	case t.IsInteger():
		return Row{"numeric_precision": bits, "numeric_scale": 0, "numeric_precision_radix": 2}
	case t.Is(types.Float4):
		return Row{"numeric_precision": 24, "numeric_precision_radix": 2}
	case t.Is(types.Float8):
		return Row{"numeric_precision": 53, "numeric_precision_radix": 2}
	case t.Is(types.Time, types.Timestamp, types.Timestamptz, types.Interval) && !t.Sized:
		return Row{"datetime_precision": 6}
	case t.IsMoment(), t.Is(types.Time):
		return Row{"datetime_precision": t.Size}
	}
	return Row{}
}

func (c *catalog) defaultOf(t *schema.Table, column *schema.Column, typeName string) string {
	if t.Marked(column, schema.SerialMark) != nil {
		name := syntax.Identifier(c.sequenceName(t.Name, column.Name))
		return "nextval(" + syntax.QuoteText(name) + "::regclass)"
	}
	return c.texts.Default(t, column, typeName)
}

func (c *catalog) addNotes(tables map[string]*schema.Table) {
	for _, n := range pgsql.Must(c.schema.Notes(schema.CommentNote)) {
		oid, at := c.find("class", n.Name), int64(0)
		if t := tables[strings.ToLower(n.Name)]; t != nil {
			at = place(t, n.Part)
		}
		if oid != 0 && (at > 0) == (n.Part != "") {
			c.comments[[2]int64{oid, at}] = n.Value
			c.add("pg_description", Row{"objoid": oid, "classoid": classOID, "objsubid": at,
				"description": n.Value})
		}
	}
	for _, n := range pgsql.Must(c.schema.Notes(schema.EnumNote)) {
		oid, array := c.oid("type", n.Name), c.oid("type", "_"+n.Name)
		c.addType(types.Info{OID: types.OID(oid), Array: types.OID(array), Name: n.Name, Size: 4,
			Category: "E"}, "e", publicOID)
		for i, label := range pgsql.Must(types.Elements(n.Value)) {
			c.add("pg_enum", Row{"oid": c.oid("label", n.Name+"."+strconv.Itoa(i)),
				"enumtypid":     oid,
				"enumsortorder": i + 1, "enumlabel": label})
		}
	}
	for _, n := range pgsql.Must(c.schema.Notes(schema.ExtensionNote)) {
		c.add("pg_extension", Row{"oid": c.oid("extension", n.Name), "extname": n.Name,
			"extowner": c.owner(), "extnamespace": publicOID, "extversion": "1.0"})
	}
}
