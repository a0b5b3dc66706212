package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgddl"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file has the relations that follow from others. Few clients read them, so their rows are made for
// each query.

// unfilled lists the relations that have no rows, although their subjects exist. The subjects of the
// other empty relations, such as policies, do not.
var unfilled = syntax.NewKeywords(`check_constraint_routine_usage collation_character_set_applicability
	column_column_usage data_type_privileges element_types role_udt_grants role_usage_grants routine_column_usage
	routine_routine_usage routine_sequence_usage routine_table_usage sql_features sql_implementation_info sql_parts
	sql_sizing triggered_update_columns udt_privileges usage_privileges view_column_usage view_routine_usage
	pg_amop pg_amproc pg_get_keywords pg_operator pg_opfamily pg_shdepend pg_stat_replication pg_stat_ssl
	pg_stat_sys_indexes pg_stat_sys_tables pg_statio_sys_indexes pg_statio_sys_tables pg_statistic pg_stats
	pg_timezone_abbrevs pg_ts_config_map pg_ts_dict pg_ts_parser pg_ts_template`)

// Incomplete returns a warning if a plan reads a relation whose lack of rows means nothing, or else "".
// Tools join such relations in passing, so an error would stop them.
func (s *Session) Incomplete(plan *bind.Plan) string {
	at := slices.IndexFunc(plan.Relations, unfilled.Has)
	if at < 0 || s.dumping() {
		return ""
	}
	return "Trivet does not fill " + plan.Relations[at] + ", so it lacks the rows of things that exist"
}

// derivedRows returns the rows of such a relation, or nil for any other.
func (c *query) derivedRows(name string) []Row {
	switch name {
	case "table_privileges", "role_table_grants":
		return c.privileges(c.read("tables"), "SELECT INSERT UPDATE DELETE TRUNCATE REFERENCES TRIGGER")
	case "column_privileges", "role_column_grants":
		return c.privileges(c.read("columns"), "SELECT INSERT UPDATE REFERENCES")
	case "routine_privileges", "role_routine_grants":
		return c.privileges(c.read("routines"), "EXECUTE")
	case "pg_stat_all_tables", "pg_stat_user_tables", "pg_stat_xact_all_tables", "pg_stat_xact_user_tables",
		"pg_statio_all_tables", "pg_statio_user_tables":
		return c.classesOf("rmp")
	case "pg_statio_all_sequences", "pg_statio_user_sequences":
		return c.classesOf("S")
	case "pg_statio_all_indexes", "pg_statio_user_indexes":
		return c.read("pg_stat_all_indexes")
	case "pg_stat_database", "pg_stat_database_conflicts":
		return withCopy(c.read("pg_database"), "oid", "datid")
	case "enabled_roles":
		return withCopy(c.read("pg_roles"), "rolname", "role_name")
	case "collations":
		return c.collationNames()
	case "column_udt_usage":
		return c.read("columns")
	case "column_domain_usage":
		return slices.DeleteFunc(c.read("columns"), func(row Row) bool { return row["domain_name"] == nil })
	case "domain_udt_usage":
		return c.read("domains")
	case "constraint_table_usage":
		return c.constraintTables()
	case "view_table_usage":
		return c.viewTables()
	case "pg_available_extensions", "pg_available_extensions()", "pg_available_extension_versions":
		return c.availableExtensions()
	case "pg_cast":
		return c.casts()
	case "character_sets":
		return []Row{{"character_set_name": "UTF8", "character_repertoire": "UCS", "form_of_use": "UTF8"}}
	case "information_schema_catalog_name":
		return []Row{{"catalog_name": c.Database}}
	}
	return nil
}

// read returns copies of the rows of a relation.
func (c *query) read(name string) (rows []Row) {
	r := relations()[name]
	for _, values := range c.rowsOf(r).rows {
		pgsql.Abort(c.memory.Take(sizeOf(values)))
		row := Row{}
		for i, column := range r.Columns {
			if values[i] != nil && !column.Hidden {
				row[column.Name] = values[i]
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// withCopy gives a column of the rows a second name.
func withCopy(rows []Row, from, to string) []Row {
	for _, row := range rows {
		row[to] = row[from]
	}
	return rows
}

// granted has the privileges that a grant on the database gives. An owner has all.
var granted = map[string]syntax.Keywords{
	"read":  syntax.NewKeywords("SELECT EXECUTE"),
	"write": syntax.NewKeywords("SELECT EXECUTE INSERT UPDATE DELETE"),
}

// privileges returns a row for each of the privileges that a role has on one of the objects.
func (c *query) privileges(objects []Row, privileges string) (rows []Row) {
	if c.Grants == nil {
		return nil
	}

	grants := pgsql.Must(c.Grants())
	for _, role := range slices.Sorted(maps.Keys(grants)) {
		owns := grants[role] == "own"
		for privilege := range strings.FieldsSeq(privileges) {
			if !owns && !granted[grants[role]].Has(privilege) {
				continue
			}

			for _, o := range objects {
				pgsql.Abort(c.memory.Take(64 * int64(len(o))))
				row := Row{"grantor": c.catalog().ownerName, "grantee": role, "privilege_type": privilege,
					"is_grantable": yesNo(owns), "with_hierarchy": yesNo(privilege == "SELECT")}
				maps.Copy(row, o)
				rows = append(rows, row)
			}
		}
	}
	return rows
}

// splitName returns the schema and the name of a relation.
func (c *query) splitName(oid any) (space, name string) {
	stored := c.catalog().stored[types.Int(oid)].name
	return c.catalog().path.SchemaOf(stored), namespace.Bare(stored)
}

// classesOf lists the relations of some kinds for a view of statistics. Its counters are NULL.
func (c *query) classesOf(kinds string) (rows []Row) {
	for _, class := range c.read("pg_class") {
		if strings.Contains(kinds, types.String(class["relkind"])) {
			space, name := c.splitName(class["oid"])
			rows = append(rows, Row{"relid": class["oid"], "schemaname": space, "relname": name})
		}
	}
	return rows
}

func (c *query) collationNames() (rows []Row) {
	for _, row := range c.read("pg_collation") {
		rows = append(rows, Row{"collation_schema": "pg_catalog", "collation_name": row["collname"], "pad_attribute": "NO PAD"})
	}
	return rows
}

// constraintTables lists the table of each unique key, and the one that each foreign key refers to.
func (c *query) constraintTables() (rows []Row) {
	for _, k := range c.read("pg_constraint") {
		if k["contype"] != "c" {
			row := Row{"constraint_name": k["conname"]}
			row["constraint_schema"], _ = c.splitName(k["conrelid"])
			row["table_schema"], row["table_name"] = c.splitName(cmp.Or(types.Int(k["confrelid"]), types.Int(k["conrelid"])))
			rows = append(rows, row)
		}
	}
	return rows
}

func (c *query) viewTables() (rows []Row) {
	views := map[any]any{}
	for _, rule := range c.read("pg_rewrite") {
		views[rule["oid"]] = rule["ev_class"]
	}

	for _, d := range c.read("pg_depend") {
		if view := views[d["objid"]]; view != nil && d["deptype"] == "n" && d["refclassid"] == int64(classOID) {
			row := Row{}
			row["view_schema"], row["view_name"] = c.splitName(view)
			row["table_schema"], row["table_name"] = c.splitName(d["refobjid"])
			rows = append(rows, row)
		}
	}
	return rows
}

// availableExtensions lists what a postgresql database can create, and what any other has created.
func (c *query) availableExtensions() (rows []Row) {
	for _, name := range slices.Sorted(maps.Keys(pgddl.Extensions)) {
		installed := name == "plpgsql" || c.catalog().find("extension", name) != 0
		row := Row{"name": name, "default_version": "1.0", "version": "1.0", "installed": installed, "trusted": true}
		if installed {
			row["installed_version"] = "1.0"
		}
		if installed || c.catalog().exact {
			rows = append(rows, row)
		}
	}
	return rows
}
