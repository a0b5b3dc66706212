package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// place returns a column's number, from 1, or 0 if there is no such column.
func place(t *schema.Table, column string) int64 {
	return int64(slices.Index(t.Columns, t.Column(column)) + 1)
}

// properties returns a column's properties, which other databases than postgresql ones mark in the
// names of its constraints.
func properties(t *schema.Table, column *schema.Column) schema.ColumnInfo {
	info := column.ColumnInfo
	if mark := t.Marked(column, schema.EnumMark); mark != nil && info.Enum == "" {
		info.Enum = strings.TrimPrefix(mark.Name, schema.EnumMark)
	}
	if t.Marked(column, schema.IdentityMark) != nil {
		info.Identity = schema.ByDefault
	}
	return info
}

func (c *catalog) addColumn(t *schema.Table, column *schema.Column, kind types.Type) {
	kind.OID = cmp.Or(kind.OID, types.Text)
	table, at, is := c.oid("class", t.Name), place(t, column.Name), properties(t, column)
	info, row := kind.Info(), sizes(kind)
	maps.Copy(row, Row{"attrelid": table, "attname": column.Name, "attnum": at,
		"atttypmod": kind.Modifier(), "attnotnull": t.Required(column), "attstattarget": -1,
		"attislocal": true, "attalign": "i", "attcollation": c.collation(is.Collation, kind),
		"table_name": t.Name, "column_name": column.Name, "ordinal_position": at,
		"is_nullable": yesNo(!t.Required(column)), "data_type": info.SQL, "udt_schema": "pg_catalog",
		"is_identity": "NO", "is_generated": "NEVER", "is_updatable": "YES"})
	if is.Enum != "" {
		info = c.enumType(is.Enum, kind.IsArray())
		maps.Copy(row, Row{"data_type": "USER-DEFINED", "udt_schema": c.path.Main, "attcollation": 0})
	}
	if name := kind.CompositeName(); name != "" {
		info = c.compositeType(kind)
		maps.Copy(row, Row{"data_type": "USER-DEFINED", "udt_schema": c.path.Main})
		c.depend(object{"pg_class", table}, object{"pg_type", c.oid("type", name)})
	}
	maps.Copy(row, Row{"atttypid": int64(info.OID), "udt_name": info.Name, "attlen": info.Size,
		"attstorage": storageOf(info)})
	if kind.IsArray() {
		row["data_type"], row["attndims"] = "ARRAY", 1
	}
	if is.Collation != "" {
		row["collation_name"], row["collation_schema"] = is.Collation, "pg_catalog"
	}
	if is.Domain != "" {
		c.typeByDomain(row, is.Domain)
	}
	if is.Domain != "" || is.Enum != "" {
		c.depend(object{"pg_class", table}, object{"pg_type", c.oid("type", cmp.Or(is.Domain, is.Enum))})
	}
	c.addDefault(t, column, info.SQL, row)
	c.add("pg_attribute", row)
	if t.RelKind() != "m" {
		c.add("columns", row)
	}
}

// typeByDomain completes the row of a column whose type is a domain, or an array of one.
func (c *catalog) typeByDomain(row Row, domain string) {
	lineage := pgsql.Must(c.schema.Lineage(domain))
	row["atttypmod"] = -1
	if row["attndims"] != nil && lineage != nil &&
		!strings.HasSuffix(lineage[len(lineage)-1].Base, "[]") {
		row["atttypid"], row["udt_name"], row["udt_schema"] = c.oid("type", arrayName(domain)), arrayName(domain), c.path.Main
	} else {
		row["atttypid"], row["domain_name"] = c.oid("type", domain), domain
	}
}

// addDefault adds a column's default, identity or generation, and completes the column's row.
func (c *catalog) addDefault(t *schema.Table, column *schema.Column, typeName string, row Row) {
	value := ""
	if generated := t.Clause(column, syntax.Generated); generated != nil {
		value = c.texts.Expression(t, generated)
		row["attgenerated"], row["is_generated"], row["generation_expression"] = "s", "ALWAYS", value
	} else if identity := properties(t, column).Identity; identity != "" {
		row["attidentity"], row["is_identity"], row["identity_generation"] = identity, "YES", "BY DEFAULT"
		if identity == schema.Always {
			row["identity_generation"] = "ALWAYS"
		}
		maps.Copy(row, c.identityOptions(column))
	} else if value = c.defaultOf(t, column, typeName); value != "" {
		row["column_default"] = value
	}
	row["atthasdef"] = value != ""
	if value != "" {
		oid := c.oid("default", t.Name+"."+column.Name)
		c.add("pg_attrdef", Row{"oid": oid, "adrelid": row["attrelid"], "adnum": row["attnum"],
			"adbin": value, "adsrc": value})
		c.mention(object{"pg_attrdef", oid}, value)
	}
}

// identityOptions returns the columns of information_schema that describe the sequence of an identity.
func (c *catalog) identityOptions(column *schema.Column) Row {
	if column.Sequences == nil { // only postgresql databases have options
		return nil
	}
	q := c.counters[column.Sequences[0]]
	return Row{"identity_start": q.Start, "identity_increment": q.Increment, "identity_minimum": q.Min,
		"identity_maximum": q.Max, "identity_cycle": yesNo(q.Cycle)}
}

func (c *catalog) defaultOf(t *schema.Table, column *schema.Column, typeName string) string {
	if t.Marked(column, schema.SerialMark) != nil {
		return schema.Nextval(c.sequenceName(t.Name, column.Name))
	}
	return c.texts.Default(t, column, typeName)
}

// sizes returns the length and precision columns of information_schema for a type.
func sizes(t types.Type) Row {
	bits := 8 * t.Info().Size
	switch {
	case (t.IsText() || t.IsBits()) && t.Sized:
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
