package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// invariants lists the functions that always return the same value here.
var invariants = []struct {
	result string
	value  any
	names  string
}{
	{"bool", true, `pg_has_role pg_collation_is_visible pg_opclass_is_visible pg_opfamily_is_visible has_table_privilege
		has_schema_privilege has_database_privilege has_column_privilege has_any_column_privilege
		has_sequence_privilege has_function_privilege`},
	{"bool", false, `pg_relation_is_publishable pg_indexam_has_property
		pg_index_column_has_property pg_is_other_temp_schema pg_is_wal_replay_paused`},
	{"text", "UTF8", "pg_encoding_to_char getdatabaseencoding"},
	{"int4", 6, "pg_char_to_encoding"},
	{"int8", 0, "pg_my_temp_schema pg_stat_get_numscans"},
	{"text", "", "pg_tablespace_location"},
	{"text", nil, `shobj_description pg_get_ruledef inet_server_addr
		inet_client_addr pg_last_wal_receive_lsn pg_last_wal_replay_lsn
		pg_last_xact_replay_timestamp`},
	{"int8", nil, "pg_tablespace_size inet_server_port inet_client_port"},
}

// Signature implements [bind.System].
func (s *Session) Signature(name string) builtin.Signature {
	if s.signatures == nil {
		s.signatures = (&query{Session: s}).functions()
	}
	return s.signatures[name].Signature
}

func (c *query) functions() map[string]builtin.Function {
	all := map[string]builtin.Function{}
	maps.Copy(all, c.Functions)
	define := func(names string, signature builtin.Signature, body func(builtin.Args) any) {
		for name := range strings.FieldsSeq(names) {
			all[name] = builtin.Function{Signature: signature, Body: body}
		}
	}
	for _, f := range invariants {
		define(f.names, builtin.Signature("any...? -> "+f.result), func(builtin.Args) any {
			return f.value
		})
	}
	define("pg_table_is_visible pg_type_is_visible pg_function_is_visible", "any -> bool", c.isVisible)
	define("to_regnamespace", "text -> regnamespace", func(a builtin.Args) any { return c.schemaNamed(a.Text(0)) })
	define("reference", "any text -> oid", c.reference)
	define("reference_name", "oid text -> text", c.referenceName)
	define("to_regclass", "text -> regclass", func(a builtin.Args) any {
		return c.class(a.Text(0))
	})
	define("to_regtype", "text -> regtype", func(a builtin.Args) any { return c.kind(a.Text(0)) })
	define("format_type", "oid int4 => text", c.formatType)
	define("oidvectortypes", "oidvector -> text", c.formatTypes)
	define("pg_get_expr", "text oid bool? -> text", func(a builtin.Args) any { return c.onPath(a.Text(0)) })
	define("pg_get_indexdef", "oid int4? bool? -> text", c.definition)
	define("pg_get_constraintdef", "regclass any? -> text", c.constraintDefinition)
	c.routineFunctions(define)
	define("pg_get_viewdef", "regclass any? -> text", c.viewDefinition)
	define("pg_get_partkeydef", "regclass -> text", func(a builtin.Args) any {
		return c.definition(builtin.Args{a[0], int64(keyPart)})
	})
	define("pg_get_partition_constraintdef", "regclass -> text", func(a builtin.Args) any {
		return c.definition(builtin.Args{a[0], int64(conditionPart)})
	})
	define("pg_partition_ancestors", "regclass -> oid[]", c.partitionAncestors)
	define("acldefault", "any oid -> text[]", c.defaultACL)
	define("col_description", "oid int4 -> text", c.comment)
	define("obj_description", "oid name? -> text", func(a builtin.Args) any {
		return c.comment(a[:1])
	})
	c.sequenceFunctions(define)
	define("pg_get_userbyid", "oid -> name", c.role)
	define("pg_database_size", "any -> int8", func(a builtin.Args) any {
		return c.find("pg_database", "datname", a.Text(0))["size"]
	})
	define("pg_relation_size pg_table_size", "regclass text? -> int8", c.sizeOf(ownPages))
	define("pg_indexes_size", "regclass -> int8", c.sizeOf(indexPages))
	define("pg_total_relation_size", "regclass -> int8", c.sizeOf(ownPages+" OR "+indexPages))
	define("pg_size_pretty", "int8 -> text", prettySize)
	return all
}

// prettySize implements pg_size_pretty. It uses the first unit in which the size is below 10,240.
func prettySize(a builtin.Args) any {
	size, units := types.Float(a[0]), []string{"bytes", "kB", "MB", "GB", "TB", "PB"}
	for len(units) > 1 && math.Abs(math.Round(size)) >= 10<<10 {
		size, units = size/1024, units[1:]
	}
	return fmt.Sprintf("%.0f %s", math.Round(size), units[0])
}

// lookup returns the map's value for key, or nil for NULL.
func lookup[K comparable, V any](m map[K]V, key K) any {
	if v, ok := m[key]; ok {
		return v
	}
	return nil
}

// unqualified returns the last part of a name as SQL writes it, in lower case.
func unqualified(name string) (last string) {
	for t := range syntax.Scan(name) {
		last = t.Value()
	}
	return strings.ToLower(last)
}

func (c *query) class(name string) any {
	space, _ := namespace.Split(namespace.Parse(name))
	if r := relations()[unqualified(name)]; r != nil && r.namespace == "pg_catalog" && !c.path().Exists(space) {
		return r.oid
	}
	return lookup(c.catalog().oids, "class "+c.parseName("class", name))
}

// schemaNamed returns the OID of the schema that a text names, or nil.
func (c *query) schemaNamed(text string) any {
	name := namespace.Parse(text)
	return cmp.Or(lookup(namespaces, name), lookup(c.catalog().oids, "schema "+schemaKey(name)))
}

func (c *query) kind(name string) any {
	if t := cmp.Or(types.Named(name), types.NamedExactly(name), columnTypeOf(unqualified(name))); t.Known() {
		return int64(t.OID)
	}
	if oid := lookup(c.catalog().oids, "type "+c.parseName("type", name)); oid != nil {
		return oid
	}

	for _, t := range types.Additional { // with a schema, or in quotes
		switch unqualified(name) {
		case t.Name:
			return int64(t.OID)
		case "_" + t.Name:
			return int64(t.Array)
		}
	}
	return lookup(pseudoTypes, unqualified(name))
}

// columnTypeOf is like [columnType], but returns the zero type for an unknown name.
func columnTypeOf(name string) types.Type {
	if types.Named(strings.TrimPrefix(name, "_")).Known() {
		return columnType(name)
	}
	return types.Type{}
}

// find returns a server-supplied row by its name or OID, or nil.
func (c *query) find(relation, column, key string) Row {
	for _, row := range c.serverRows(relation) {
		if row[column] == key || fmt.Sprint(row["oid"]) == key {
			return row
		}
	}
	return nil
}

// role returns the name of an account, if the client may see it.
func (c *query) role(a builtin.Args) any {
	if row := c.find("pg_roles", "rolname", a.Text(0)); row != nil {
		return row["rolname"]
	}
	return "unknown (OID=" + a.Text(0) + ")"
}

// numberOfReference returns the OID of a reference that is written as a number, or as "-" for none.
func numberOfReference(text string) (oid int64, isNumber bool) {
	oid, err := strconv.ParseInt(text, 10, 64)
	return oid, err == nil || text == "-"
}

// reference implements casts to regclass, regtype, regrole and regnamespace.
func (c *query) reference(a builtin.Args) (oid any) {
	name, state := a.Text(0), "42704"
	if number, isNumber := numberOfReference(name); isNumber {
		return number
	}
	switch a.Text(1) {
	case "regclass":
		oid, state = c.class(name), "42P01"
	case "regtype":
		oid = c.kind(name)
	case "regproc":
		oid, state = c.routine(name), "42883"
	case "regrole":
		oid = c.find("pg_roles", "rolname", strings.Trim(name, `"`))["oid"]
	default:
		oid, state = c.schemaNamed(name), "3F000"
	}
	if oid == nil {
		pgsql.Abort(pgsql.Errorf(state, "%.100q does not exist", name))
	}
	return oid
}

func (c *query) referenceName(a builtin.Args) any {
	oid := types.Int(a[0])
	switch a.Text(1) {
	case "regtype":
		return c.formatType(a[:1])
	case "regrole":
		return c.role(a)
	case "regproc":
		if all := c.builtInFunctions(); oid >= firstFunctionOID && oid < int64(firstFunctionOID+len(all)) {
			return all[oid-firstFunctionOID].name
		}
	}
	for name, number := range namespaces {
		if number == oid {
			return name
		}
	}
	for name, r := range relations() {
		if r.oid == oid && oid != 0 {
			return name
		}
	}
	return cmp.Or(c.nameOf(oid), a.Text(0))
}

func (c *query) formatType(a builtin.Args) any {
	t := types.Of(types.OID(a.Int(0)))
	switch {
	case a[0] == nil:
		return nil
	case !t.Exact().Listed():
		return cmp.Or(c.nameOf(int64(t.OID)), "-")
	case a.Int(1) < 0 && (t.Is(types.Bit) || t.Element().Is(types.Bit)): // without quotes, it is bit(1)
		return strings.Replace(t.String(), "bit", `"bit"`, 1)
	case a.At(1) != nil:
		t = types.Modified(t.OID, int32(a.Int(1)))
	}
	return t.String()
}

// formatTypes implements oidvectortypes.
func (c *query) formatTypes(a builtin.Args) any {
	var names []string
	for _, oid := range pgsql.Must(types.Elements(a[0])) {
		names = append(names, types.String(c.formatType(builtin.Args{oid})))
	}
	return strings.Join(names, ", ")
}

func part(a builtin.Args) [2]int64 { return [2]int64{types.Int(a[0]), types.Int(a.At(1))} }

func (c *query) definition(a builtin.Args) any {
	pgsql.Abort(c.catalog().refusals[types.Int(a[0])])
	return lookup(c.catalog().definitions, part(a))
}

// viewDefinition implements pg_get_viewdef. pg_dump removes the last character, a semicolon.
func (c *query) viewDefinition(a builtin.Args) any {
	definition := c.definition(a[:1])
	if definition != nil && (c.dumping() || c.catalog().exact) {
		return " " + c.onPath(types.String(definition)) + ";"
	}
	return definition
}

func (c *query) comment(a builtin.Args) any {
	return lookup(c.catalog().comments, part(a))
}
