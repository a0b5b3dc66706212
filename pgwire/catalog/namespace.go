package catalog

import (
	"cmp"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The catalogue is built from stored names. This file gives its rows their schemas, and applies a
// session's search path to the names that functions take and return.

// namespaces has the OIDs of the schemas that every database has.
var namespaces = map[string]int64{
	"public": publicOID, "pg_catalog": systemOID, "information_schema": 13000,
}

// addSchemas adds the schemas that users have created.
func (c *catalog) addSchemas() {
	for _, space := range c.path.All {
		if space != namespace.Public {
			c.names[c.schemaOID(space)] = syntax.Identifier(space)
			c.add("pg_namespace", Row{"oid": c.schemaOID(space), "nspname": space, "nspowner": c.owner()})
			c.add("schemata", Row{"catalog_name": c.database, "schema_name": space, "schema_owner": c.ownerName})
		}
	}
}

// schemaOID returns the OID of a schema. The empty name stands for the main one.
func (c *catalog) schemaOID(space string) int64 {
	space = cmp.Or(space, c.path.Main)
	if oid, ok := namespaces[space]; ok {
		return oid
	}
	return c.oid("schema", schemaKey(space))
}

// schemaKey keeps schemas apart whose names differ only in case.
func schemaKey(space string) string {
	if space == strings.ToLower(space) {
		return space
	}
	return namespace.Join(space, "")
}

// schemaColumns maps each column with an object's name to those that may have its schema.
var schemaColumns = map[string][]string{
	"relname": {"relnamespace", "schemaname"}, "typname": {"typnamespace"}, "proname": {"pronamespace"},
	"conname": {"connamespace"}, "tablename": {"schemaname"}, "viewname": {"schemaname"},
	"matviewname": {"schemaname"}, "sequencename": {"schemaname"}, "indexname": {"schemaname"},
	"indexrelname": {"schemaname"}, "event_object_table": {"event_object_schema", "trigger_schema"},
}

// splitNames replaces the stored names among the values of a row, and fills in their schemas unless
// the row has them.
func (c *catalog) splitNames(r *relation, row Row, values []any) {
	for column, v := range row {
		name, isText := v.(string)
		at, listed := r.places[column]
		if !isText || !listed {
			continue
		}
		space, bare := namespace.Split(name)
		targets := schemaColumns[column]
		if of, ok := strings.CutSuffix(column, "_name"); ok && space != "" {
			targets = []string{of + "_schema"}
		}
		for _, target := range targets {
			to, listed := r.places[target]
			if !listed || row[target] != nil && space == "" {
				continue
			}
			values[at] = bare
			values[to] = c.path.SchemaOf(name)
			if isNumeric(r.Columns[to].Type) {
				values[to] = c.schemaOID(space)
			}
		}
	}
}

// qualified returns a stored name as SQL, with its schema.
func (c *catalog) qualified(name string) string { return namespace.SQL(c.path.Full(name)) }

// arrayName returns the stored name of the array of a user's type.
func arrayName(element string) string { return namespace.Beside(element, "_"+namespace.Bare(element)) }

// storedName is the name of an object, with the kind that [catalog.oid] takes.
type storedName struct{ kind, name string }

var kinds = map[namespace.Kind]string{namespace.Relation: "class", namespace.Type: "type", namespace.Function: "function"}

// path returns the session's search path.
func (c *query) path() namespace.Path {
	c.catalog()
	return c.seen.schema.Path
}

func (c *query) exists(kind, stored string) bool {
	if kind == "function" {
		return c.catalog().functions[strings.ToLower(stored)] != nil
	}
	return c.catalog().find(kind, stored) != 0
}

func (c *query) resolve(kind, written string) string {
	return c.path().Resolve(written, func(stored string) bool { return c.exists(kind, stored) })
}

// parseName returns the stored name, in lower case, that a text such as shop.item means.
func (c *query) parseName(kind, text string) string {
	if written := namespace.Parse(text); written != "" && c.catalog().exact {
		return strings.ToLower(c.resolve(kind, written))
	}
	return unqualified(text)
}

// shortest returns the written name for a stored one, with its schema only if the path needs that.
func (c *query) shortest(kind, stored string) string {
	if bare := namespace.Bare(stored); c.resolve(kind, bare) == stored {
		return bare
	}
	return c.path().Full(stored)
}

// isVisible implements pg_table_is_visible and the like.
func (c *query) isVisible(a builtin.Args) any {
	o, ok := c.catalog().stored[types.Int(a[0])]
	return !ok || c.shortest(o.kind, o.name) == namespace.Bare(o.name)
}

// nameOf returns the name of an object as the session would write it, or "".
func (c *query) nameOf(oid int64) string {
	name := c.catalog().names[oid]
	if o, ok := c.catalog().stored[oid]; ok {
		return namespace.SQL(c.shortest(o.kind, o.name)) + name[len(strings.TrimSuffix(name, "[]")):]
	}
	return name
}

// onPath returns a stored expression or query as the session would write it.
func (c *query) onPath(source string) string {
	if c.path().IsHome() {
		return source
	}
	return namespace.Rewrite(source, func(kind namespace.Kind, written string) string {
		if stored := c.path().Stored(written); c.exists(kinds[kind], stored) {
			return c.shortest(kinds[kind], stored)
		}
		return written
	})
}

// constraintDefinition implements pg_get_constraintdef.
func (c *query) constraintDefinition(a builtin.Args) any {
	text, ok := c.definition(a[:1]).(string)
	if !ok {
		return nil
	}
	if parent := c.catalog().parents[types.Int(a[0])]; parent != 0 && c.catalog().exact {
		return strings.Replace(text, ") REFERENCES "+c.catalog().names[parent], ") REFERENCES "+c.nameOf(parent), 1)
	}
	if test, isCheck := strings.CutPrefix(text, "CHECK "); isCheck {
		test, notValid := strings.CutSuffix(test, validity(true))
		return "CHECK " + c.onPath(test) + validity(notValid)
	}
	return text
}
