package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func isCheck(k *schema.Constraint) bool {
	return k.Kind == syntax.Check && !strings.HasPrefix(k.Name, schema.EnumMark)
}

func places(t *schema.Table, columns []string) string {
	numbers := make([]int64, len(columns))
	for i, name := range columns {
		numbers[i] = place(t, name)
	}
	return types.ArrayOf(numbers)
}

// addConstraints adds a table's constraints and indexes.
func (c *catalog) addConstraints(t *schema.Table, tables map[string]*schema.Table) {
	for _, x := range t.Indexes() {
		if c.dumping && x.Constraint != "" && c.find("class", x.Name) != 0 {
			x.Name = t.Name + "_" + x.Name // only SQLite lets the keys of two tables share a name
		}
		if oid := c.addIndex(t, x); x.Constraint != "" {
			k := syntax.Constraint{Kind: x.Constraint, Name: x.Name, Columns: x.Keys}
			c.addConstraint(t, k, "("+syntax.Identifiers(x.Keys)+")", Row{"conindid": oid})
		}
	}
	for _, k := range t.Constraints {
		if isCheck(k) {
			test := c.texts.Expression(t, k)
			c.addConstraint(t, k.Constraint, "("+test+")", Row{"conbin": test})
			c.add("check_constraints", Row{"constraint_name": k.Name, "check_clause": test})
		} else if k.Kind == syntax.ForeignKey {
			c.addForeignKey(t, k.Constraint,
				cmp.Or(tables[strings.ToLower(k.Parent)], &schema.Table{}))
		}
	}
}

func (c *catalog) addIndex(t *schema.Table, x schema.Index) int64 {
	oid := c.addClass(x.Name, "i", Row{"relam": btreeOID, "relnatts": len(x.Keys)})
	keys, definition := c.texts.Index(t, x)
	options := make([]int64, len(keys))
	zeros := types.ArrayOf(options)
	row := Row{"indexrelid": oid, "indrelid": c.oid("class", t.Name), "indnatts": len(keys),
		"indnkeyatts": len(keys), "indisunique": x.Unique, "indkey": places(t, x.Keys),
		"indisprimary": x.Constraint == syntax.PrimaryKey, "indimmediate": true, "indisvalid": true,
		"indisready": true, "indislive": true, "indcollation": zeros, "indclass": zeros}
	for i, key := range x.Keys {
		attribute := Row{"attrelid": oid, "attnum": i + 1, "attname": "expr", "atttypmod": -1,
			"atttypid": int64(types.Text), "attstattarget": -1}
		if column := t.Column(key); column != nil {
			attribute["attname"] = key
			attribute["atttypid"] = int64(cmp.Or(column.Type.OID, types.Text))
		} else {
			row["indexprs"] = keys[i]
		}
		c.add("pg_attribute", attribute)
		if c.definitions[[2]int64{oid, int64(i + 1)}] = keys[i]; x.Descending[i] {
			options[i] = 3
		}
	}
	if x.Where != "" {
		row["indpred"] = predicate(definition)
	}
	definition = "INDEX " + syntax.Identifier(x.Name) + " ON public." + syntax.Identifier(t.Name) +
		" " + definition
	if x.Unique {
		definition = "UNIQUE " + definition
	}
	definition = "CREATE " + definition
	c.definitions[[2]int64{oid}], row["indoption"] = definition, types.ArrayOf(options)
	c.add("pg_index", row)
	c.add("pg_indexes", Row{"schemaname": "public", "tablename": t.Name, "indexname": x.Name,
		"indexdef": definition})
	return oid
}

// predicate returns the condition of a partial index.
func predicate(definition string) string {
	for t := range syntax.Scan(definition) {
		if t.Is("WHERE") {
			return strings.TrimSpace(definition[t.End():])
		}
	}
	return ""
}

// spelled returns the names of columns as the table's definition has them. SQLite ignores the case.
func spelled(t *schema.Table, columns []string) string {
	names := slices.Clone(columns)
	for i, name := range names {
		if column := t.Column(name); column != nil {
			names[i] = column.Name
		}
	}
	return syntax.Identifiers(names)
}

func (c *catalog) addConstraint(t *schema.Table, k syntax.Constraint, body string, row Row) {
	oid, kind := c.oid("constraint", t.Name+"."+k.Name), string(k.Kind)
	c.definitions[[2]int64{oid}] = kind + " " + body
	maps.Copy(row, Row{"oid": oid, "conname": k.Name, "connamespace": publicOID,
		"contype": strings.ToLower(kind[:1]), "conrelid": c.oid("class", t.Name),
		"conkey": places(t, k.Columns), "condeferrable": k.Deferred, "condeferred": k.Deferred,
		"convalidated": true, "conenforced": true, "conislocal": true, "connoinherit": k.X == nil,
		"constraint_name": k.Name, "table_name": t.Name, "constraint_type": kind, "enforced": "YES",
		"is_deferrable": yesNo(k.Deferred), "initially_deferred": yesNo(k.Deferred)})
	c.add("pg_constraint", row)
	c.add("table_constraints", row)
	for i, column := range k.Columns {
		if row["column_name"], row["ordinal_position"] = column, i+1; k.Kind == syntax.ForeignKey {
			row["position_in_unique_constraint"] = i + 1
		} else {
			c.add("constraint_column_usage", row)
		}
		if k.Kind != syntax.Check {
			c.add("key_column_usage", row)
		}
	}
}

// actions maps ON DELETE and ON UPDATE actions to their codes in pg_constraint.
var actions = map[string]string{
	"": "a", "CASCADE": "c", "SET NULL": "n", "SET DEFAULT": "d", "RESTRICT": "r",
}

func (c *catalog) addForeignKey(t *schema.Table, k syntax.Constraint, parent *schema.Table) {
	if key := parent.PrimaryKey(); k.ParentColumns == nil && key != nil {
		k.ParentColumns = key.Columns
	}
	body := "(" + spelled(t, k.Columns) + ") REFERENCES " +
		syntax.Identifier(cmp.Or(parent.Name, k.Parent)) + "(" + spelled(parent, k.ParentColumns) + ")"
	if k.OnUpdate != "" {
		body += " ON UPDATE " + k.OnUpdate
	}
	if k.OnDelete != "" {
		body += " ON DELETE " + k.OnDelete
	}
	if k.Deferred {
		body += " DEFERRABLE INITIALLY DEFERRED"
	}
	row := Row{"confrelid": c.oid("class", k.Parent), "confkey": places(parent, k.ParentColumns),
		"confupdtype": actions[k.OnUpdate], "confdeltype": actions[k.OnDelete],
		"confmatchtype": "s",
		"match_option":  "NONE", "update_rule": cmp.Or(k.OnUpdate, "NO ACTION"),
		"delete_rule": cmp.Or(k.OnDelete, "NO ACTION")}
	for _, x := range slices.Backward(parent.Indexes()) {
		if x.Unique && slices.EqualFunc(x.Keys, k.ParentColumns, strings.EqualFold) {
			row["conindid"], row["unique_constraint_name"] = c.oid("class", x.Name), x.Name
		}
	}
	c.addConstraint(t, k, body, row)
	c.add("referential_constraints", row)
	for _, column := range k.ParentColumns {
		c.add("constraint_column_usage",
			Row{"constraint_name": k.Name, "table_name": k.Parent, "column_name": column})
	}
}
