package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func isCheck(k *schema.Constraint) bool {
	return k.Kind == syntax.Check && !k.Internal()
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
		x.Name = namespace.Beside(t.Name, x.Name)
		if c.dumping && x.Constraint != "" && c.classes[c.find("class", x.Name)] {
			x.Name = t.Name + "_" + namespace.Bare(x.Name) // only SQLite lets the keys of two tables share a name
		}
		oid := c.addIndex(t, x)
		if x.Constraint != "" {
			k := syntax.Constraint{Kind: x.Constraint, Name: namespace.Bare(x.Name), Columns: x.Keys}
			k.Deferred = x.Deferred
			info := schema.ConstraintInfo{Deferrable: x.Deferrable}
			c.addConstraint(t, &schema.Constraint{Constraint: k, ConstraintInfo: info}, keyOf(x), Row{"conindid": oid})
			c.add("pg_depend", Row{"classid": classOID, "objid": oid, "deptype": "i",
				"refclassid": relations()["pg_constraint"].oid, "refobjid": c.oid("constraint", t.Name+"."+x.Name)})
		}
	}
	for _, k := range t.Constraints {
		if isCheck(k) {
			test := c.texts.Expression(t, k)
			c.addConstraint(t, k, "("+test+")", Row{"conbin": test})
			c.add("check_constraints", Row{"constraint_name": namespace.Beside(t.Name, k.Name), "check_clause": test})
		} else if k.Kind == syntax.ForeignKey && !k.Internal() {
			c.addForeignKey(t, *k, cmp.Or(tables[strings.ToLower(k.Parent)], &schema.Table{}))
		}
	}
}

// keyOf returns the definition of a primary key or a unique constraint, after its keywords.
func keyOf(x schema.Index) string {
	sql := "(" + syntax.Identifiers(x.Keys) + ")"
	if x.NullsNotDistinct {
		sql = "NULLS NOT DISTINCT " + sql
	}
	if x.Include != nil {
		sql += " INCLUDE (" + syntax.Identifiers(x.Include) + ")"
	}
	return sql
}

var indexMethods = map[string]int64{
	"btree": 403, "hash": 405, "gist": 783, "gin": 2742, "brin": 3580, "spgist": 4000,
}

func (c *catalog) addIndex(t *schema.Table, x schema.Index) int64 {
	all := slices.Concat(x.Keys, x.Include)
	kind, on := "i", " ON "
	if t.Partitioning != nil {
		kind, on = "I", " ON ONLY "
	}
	oid := c.addClass(x.Name, kind, Row{"relam": indexMethods[cmp.Or(x.Method, "btree")],
		"relnatts": len(all)})
	keys, definition := c.texts.Index(t, x)
	options := make([]int64, len(keys))
	zeros := types.ArrayOf(options)
	row := Row{"indexrelid": oid, "indrelid": c.oid("class", t.Name), "indnatts": len(all), "indnullsnotdistinct": x.NullsNotDistinct,
		"indnkeyatts": len(keys), "indisunique": x.Unique, "indkey": places(t, all),
		"indisprimary": x.Constraint == syntax.PrimaryKey, "indimmediate": !x.Deferrable, "indisvalid": true,
		"indisready": true, "indislive": true, "indcollation": zeros,
		"indclass": types.ArrayOf(c.operatorClasses(t, x))}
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
		c.definitions[[2]int64{oid, int64(i + 1)}] = keys[i]
		if x.Descending[i] {
			options[i] = 3
		}
	}
	if x.Where != "" {
		row["indpred"] = predicate(definition)
	}
	definition = "INDEX " + syntax.Identifier(namespace.Bare(x.Name)) + on + c.qualified(t.Name) +
		" " + definition
	if x.Unique {
		definition = "UNIQUE " + definition
	}
	definition = "CREATE " + definition
	if row["indexprs"] != nil || x.Where != "" {
		c.mention(object{"pg_class", oid}, definition)
	}
	c.definitions[[2]int64{oid}], row["indoption"] = definition, types.ArrayOf(options)
	c.add("pg_index", row)
	c.add("pg_indexes", Row{"tablename": t.Name, "indexname": x.Name,
		"indexdef": definition})
	for _, view := range []string{"pg_stat_all_indexes", "pg_stat_user_indexes"} {
		c.add(view, Row{"relid": row["indrelid"], "indexrelid": oid,
			"relname": t.Name, "indexrelname": x.Name})
	}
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

func timing(k *schema.Constraint) string {
	if k.Deferred {
		return " DEFERRABLE INITIALLY DEFERRED"
	} else if k.Deferrable {
		return " DEFERRABLE"
	}
	return ""
}

func validity(notValid bool) string {
	if notValid {
		return " NOT VALID"
	}
	return ""
}

func (c *catalog) addConstraint(t *schema.Table, k *schema.Constraint, body string, row Row) {
	oid, kind := c.oid("constraint", t.Name+"."+k.Name), string(k.Kind)
	c.definitions[[2]int64{oid}] = kind + " " + body + timing(k) + validity(k.NotValid)
	if k.Kind == syntax.PrimaryKey {
		c.primaryKeys[c.oid("class", t.Name)] = oid
	} else if k.Kind == syntax.Check {
		c.mention(object{"pg_constraint", oid}, body)
	}
	deferrable := k.Deferrable || k.Deferred
	maps.Copy(row, Row{"oid": oid, "conname": namespace.Beside(t.Name, k.Name),
		"contype": strings.ToLower(kind[:1]), "conrelid": c.oid("class", t.Name),
		"conkey": places(t, k.Columns), "condeferrable": deferrable, "condeferred": k.Deferred,
		"convalidated": !k.NotValid, "conenforced": true, "conislocal": true, "connoinherit": k.X == nil,
		"constraint_name": namespace.Beside(t.Name, k.Name), "table_name": t.Name, "constraint_type": kind, "enforced": "YES",
		"is_deferrable": yesNo(deferrable), "initially_deferred": yesNo(k.Deferred)})
	c.add("pg_constraint", row)
	c.add("table_constraints", row)
	for i, column := range k.Columns {
		row["column_name"], row["ordinal_position"] = column, i+1
		if k.Kind == syntax.ForeignKey {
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

func (c *catalog) addForeignKey(t *schema.Table, k schema.Constraint, parent *schema.Table) {
	if key := parent.PrimaryKey(); k.ParentColumns == nil && key != nil {
		k.ParentColumns = key.Columns
	}
	body := "(" + spelled(t, k.Columns) + ") REFERENCES " +
		namespace.SQL(cmp.Or(parent.Name, k.Parent)) + "(" + spelled(parent, k.ParentColumns) + ")"
	matchOption := "NONE"
	matchType := "s"
	if k.MatchFull {
		matchOption = "FULL"
		matchType = "f"
		body += " MATCH FULL"
	}
	if k.OnUpdate != "" {
		body += " ON UPDATE " + k.OnUpdate
	}
	if k.OnDelete != "" {
		body += " ON DELETE " + k.OnDelete
	}
	row := Row{"confrelid": c.oid("class", k.Parent), "confkey": places(parent, k.ParentColumns),
		"confupdtype": actions[k.OnUpdate], "confdeltype": actions[k.OnDelete],
		"confmatchtype": matchType, "match_option": matchOption, "update_rule": cmp.Or(k.OnUpdate, "NO ACTION"),
		"delete_rule": cmp.Or(k.OnDelete, "NO ACTION")}
	for _, x := range slices.Backward(parent.Indexes()) {
		if x.Unique && slices.EqualFunc(x.Keys, k.ParentColumns, strings.EqualFold) {
			x.Name = namespace.Beside(parent.Name, x.Name)
			row["conindid"], row["unique_constraint_name"] = c.oid("class", x.Name), x.Name
		}
	}
	c.addConstraint(t, &k, body, row)
	c.parents[c.find("constraint", t.Name+"."+k.Name)] = c.oid("class", k.Parent)
	c.add("referential_constraints", row)
	if index, ok := row["conindid"].(int64); ok && !c.dumping { // pg_dump knows that order
		c.depend(object{"pg_constraint", c.oid("constraint", t.Name+"."+k.Name)}, object{"pg_class", index})
	}
	for _, column := range k.ParentColumns {
		c.add("constraint_column_usage",
			Row{"constraint_name": namespace.Beside(t.Name, k.Name), "table_name": k.Parent, "column_name": column})
	}
}
