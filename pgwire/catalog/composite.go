package catalog

import (
	"maps"
	"slices"

	"trivet/internal/pgsql/composite"
	"trivet/pgsql/types"
)

// compositeType returns the entry of a composite type, or of an array of it.
func (c *catalog) compositeType(t types.Type) types.Info {
	info := c.userType(t.CompositeName(), t)
	if t.IsArray() {
		return arrayOf(info)
	}
	return info
}

// addComposites adds the composite types. As in PostgreSQL, each has a relation for its attributes.
func (c *catalog) addComposites() {
	for _, t := range composite.All(c.schema) {
		name, info := t.CompositeName(), c.compositeType(t)
		class := c.addClass(name, "c", Row{"reltype": int64(info.OID), "relnatts": len(t.Fields())})
		c.addType(info, Row{"typtype": "c", "typrelid": class, "typinput": "record_in",
			"typoutput": "record_out", "typreceive": "record_recv"})
		c.add("user_defined_types", Row{"user_defined_type_name": name,
			"user_defined_type_category": "STRUCTURED", "is_instantiable": "YES"})
		for i, f := range t.Fields() {
			c.addAttribute(name, i+1, f)
		}
	}
}

func (c *catalog) addAttribute(owner string, at int, f types.Field) {
	info, row := f.Type.Info(), sizes(f.Type)
	row["data_type"] = dataType(f.Type.Unsized().String())
	row["attcollation"] = c.collation("", f.Type)
	if f.Enum != "" {
		info = c.enumType(f.Enum, f.Type.IsArray())
		maps.Copy(row, Row{"data_type": dataType(info.SQL), "attcollation": 0})
	} else if f.Type.CompositeName() != "" {
		info = c.compositeType(f.Type)
	} else {
		row["attribute_udt_schema"] = "pg_catalog"
	}
	c.depend(object{"pg_type", c.oid("type", owner)}, object{"pg_type", c.find("type", f.Enum+f.Type.CompositeName())})
	maps.Copy(row, Row{"attrelid": c.oid("class", owner), "attname": f.Name, "attnum": at,
		"atttypid": int64(info.OID), "atttypmod": f.Type.Modifier(), "attlen": info.Size,
		"attstorage": storageOf(info), "attstattarget": -1, "attislocal": true, "attalign": "i",
		"udt_name": owner, "attribute_name": f.Name, "ordinal_position": at, "is_nullable": "YES",
		"attribute_udt_name": info.Name})
	c.add("pg_attribute", row)
	c.add("attributes", row)
}

// describeAttribute adds the comment on an attribute of a composite type.
func (c *catalog) describeAttribute(owner, name, comment string) {
	at := slices.IndexFunc(composite.Named(c.schema, owner).Fields(), func(f types.Field) bool { return f.Name == name })
	c.describePart(object{"pg_class", c.find("class", owner)}, int64(at+1), comment)
}
