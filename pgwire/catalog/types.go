package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/portable"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// storageOf returns the usual value of typstorage and attstorage for a type.
func storageOf(t types.Info) string {
	if t.Size < 0 {
		return "x"
	}
	return "p"
}

// collations has the OIDs of PostgreSQL's predefined collations.
var collations = map[string]int64{"default": 100, "C": 950, "POSIX": 951}

// collation returns the OID of the named collation, or of the default one of a type. Only
// postgresql databases list collations.
func (c *catalog) collation(name string, t types.Type) int64 {
	name = cmp.Or(name, "default")
	if !c.exact || !t.IsText() && !t.Element().IsText() {
		return 0
	} else if collations[name] == 0 {
		c.addCollation(name, c.oid("collation", name))
	}
	return cmp.Or(collations[name], c.find("collation", name))
}

func (c *catalog) addCollation(name string, oid int64) {
	c.share("pg_collation", Row{"oid": oid, "collname": name, "collnamespace": systemOID,
		"collowner": OwnerOID, "collprovider": "c", "collisdeterministic": true, "collencoding": -1})
}

// addBuiltInTypes adds the types and collations that every database has.
func (c *catalog) addBuiltInTypes() {
	all := types.All
	if c.exact {
		all = slices.Concat(all, types.Additional)
		for _, name := range slices.Sorted(maps.Keys(collations)) {
			c.addCollation(name, collations[name])
		}
	}
	for _, t := range all {
		row := Row{"typtype": "b", "typnamespace": systemOID, "typcollation": c.collation("", types.Of(t.OID)),
			"typbyval": slices.Contains([]int{1, 2, 4, 8}, int(t.Size)), "typispreferred": preferred.Has(t.Name)}
		maps.Copy(row, unusualTypes[t.Name])
		c.addType(t, row)
	}
}

// preferred lists the types that win within their categories.
var preferred = syntax.NewKeywords("bool text oid float8 timestamptz interval inet varbit")

// unusualTypes has the columns of pg_type that do not follow from a type's size.
var unusualTypes = map[string]Row{
	"bool": {"typalign": "c"}, "char": {"typalign": "c"}, "uuid": {"typalign": "c"}, "int2": {"typalign": "s"},
	"name":       {"typalign": "c", "typelem": int64(types.Byte)},
	"int2vector": {"typelem": int64(types.Int2)}, "oidvector": {"typelem": int64(types.ObjectID)},
}

// addType adds a type and its array type. given has the values that differ among types.
func (c *catalog) addType(t types.Info, given Row) {
	row := Row{"oid": int64(t.OID), "typname": t.Name, "typlen": t.Size, "typcategory": t.Category,
		"typarray": int64(t.Array), "typowner": c.owner(), "typstorage": storageOf(t),
		"typisdefined": true, "typdelim": ",", "typtypmod": -1, "typalign": "i",
		"typnamespace": given["typnamespace"], "typcollation": 0}
	if t.Size == 8 || t.OID == types.Interval {
		row["typalign"] = "d"
	}

	array := maps.Clone(row)
	maps.Copy(array, ioFunctions("array_"))
	if prefix := ioPrefixes[given["typtype"]]; prefix != "" && c.exact {
		maps.Copy(row, ioFunctions(prefix))
	} else {
		maps.Copy(row, ioFunctions(ioPrefix(namespace.Bare(t.Name))))
	}
	maps.Copy(row, given)
	c.add("pg_type", row)
	maps.Copy(array, Row{"oid": int64(t.Array), "typname": arrayName(t.Name), "typlen": -1, "typtype": "b",
		"typcategory": "A", "typarray": 0, "typelem": int64(t.OID), "typstorage": "x",
		"typcollation": row["typcollation"]})
	c.add("pg_type", array)
	c.addIOFunctions(row)
	c.addIOFunctions(array)
}

// ioPrefixes begin the names of the input and output functions of users' types, by typtype.
var ioPrefixes = map[any]string{"e": "enum_", "d": "domain_", "c": "record_"}

// underscored lists the built-in types whose functions are named like date_in. Others are like textin.
var underscored = syntax.NewKeywords(`date time timestamp timestamptz interval numeric uuid json jsonb inet cidr macaddr
	bit varbit hstore`)

func ioPrefix(typeName string) string {
	if underscored.Has(typeName) {
		return typeName + "_"
	}
	return typeName
}

// ioFunctions returns the columns of pg_type that name the functions with a prefix.
func ioFunctions(prefix string) Row {
	return Row{"typinput": prefix + "in", "typoutput": prefix + "out", "typreceive": prefix + "recv", "typsend": prefix + "send"}
}

// addIOFunctions lists the functions of a row of pg_type, by which drivers tell the kinds of types.
func (c *catalog) addIOFunctions(of Row) {
	if !c.exact || c.dumping {
		return
	}

	for _, column := range []string{"typinput", "typoutput", "typreceive", "typsend"} {
		name := types.String(of[column])
		if name != "" && c.find("io", name) == 0 {
			c.add("pg_proc", Row{"oid": c.oid("io", name), "proname": name, "pronamespace": systemOID,
				"proowner": OwnerOID, "prokind": "f", "provolatile": "i", "proparallel": "s", "proisstrict": true, "prosrc": name,
				"proargtypes": "[]"})
		}
	}
}

// userType returns the entry of an enum or a domain, or of an array of one, whose values are those
// of like.
func (c *catalog) userType(name string, like types.Type) types.Info {
	info := like.Info()
	info.OID, info.Array = types.OID(c.oid("type", name)), types.OID(c.oid("type", arrayName(name)))
	info.Name, info.SQL = name, namespace.SQL(name)
	c.names[int64(info.Array)] = info.SQL + "[]"
	c.stored[int64(info.Array)] = storedName{"type", name}
	return info
}

// enumType returns the entry of an enum, or of an array of it.
func (c *catalog) enumType(name string, array bool) types.Info {
	info := c.userType(name, types.Of(types.Int4))
	info.Category = "E"
	if array {
		return arrayOf(info)
	}
	return info
}

func arrayOf(t types.Info) types.Info {
	return types.Info{OID: t.Array, Name: arrayName(t.Name), SQL: t.SQL + "[]", Size: -1, Category: "A"}
}

func (c *catalog) addEnums() {
	for _, n := range pgsql.Must(c.schema.Notes(schema.EnumNote)) {
		info := c.enumType(n.Name, false)
		c.addType(info, Row{"typtype": "e"})
		for i, label := range pgsql.Must(types.Elements(n.Value)) {
			c.add("pg_enum", Row{"oid": c.oid("label", n.Name+"."+strconv.Itoa(i)),
				"enumtypid": int64(info.OID), "enumsortorder": i + 1, "enumlabel": label})
		}
	}
}

func (c *catalog) addDomains() {
	for _, d := range pgsql.Must(c.schema.Domains()) {
		lineage := pgsql.Must(c.schema.Lineage(d.Name))
		root := lineage[len(lineage)-1].Base
		stored := types.NamedExactly(root)
		base, modifier := stored.Info(), stored.Modifier()
		element, array := strings.CutSuffix(root, "[]")
		if !stored.Known() {
			base, modifier = c.enumType(element, array), -1
		}
		info := c.userType(d.Name, stored)
		info.Size, info.Category = base.Size, base.Category
		parent := int64(base.OID)
		if len(lineage) > 1 {
			parent, modifier = c.oid("type", d.Base), -1
		}
		self := object{"pg_type", int64(info.OID)}
		row := Row{"typtype": "d", "typbasetype": parent, "typtypmod": modifier, "typnotnull": d.NotNull,
			"typcollation": c.collation("", stored), "typinput": "domain_in"}
		maps.Copy(row, sizes(stored))
		if value := constant(c.path, repairedDefault(d.Default), stored, base.SQL); value != "" {
			row["typdefault"], row["typdefaultbin"], row["domain_default"] = value, value, value
			c.mention(self, value)
		}
		c.addType(info, row)
		c.depend(self, object{"pg_type", parent})
		maps.Copy(row, Row{"domain_name": d.Name, "data_type": base.SQL, "udt_name": base.Name,
			"udt_schema": "pg_catalog"})
		c.add("domains", row)
		for _, check := range d.Checks {
			c.addDomainCheck(d, self.oid, check)
		}
	}
}

func (c *catalog) addDomainCheck(d *schema.Domain, domain int64, check schema.DomainCheck) {
	oid, test := c.oid("constraint", "type "+d.Name+"."+check.Name), portable.Enclosed(repaired(check.Source))
	c.definitions[[2]int64{oid}] = "CHECK (" + test + ")" + validity(check.NotValid)
	name := namespace.Beside(d.Name, check.Name)
	row := Row{"oid": oid, "conname": name, "contype": "c",
		"contypid": domain, "conbin": test, "convalidated": !check.NotValid, "conenforced": true,
		"conislocal": true, "constraint_name": name, "domain_name": d.Name, "check_clause": test,
		"is_deferrable": "NO", "initially_deferred": "NO"}
	for _, relation := range []string{"pg_constraint", "domain_constraints", "check_constraints"} {
		c.add(relation, row)
	}
	c.mention(object{"pg_constraint", oid}, test)
}
