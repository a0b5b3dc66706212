package catalog

import (
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/portable"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/schema"
)

const (
	heapOID  = 2
	classOID = 1259 // of pg_class
)

// describeTables fills c.tables.
func (c *catalog) describeTables() {
	var relations []schema.Object
	dependents := map[string][]schema.Object{}
	for _, o := range c.objects {
		table := strings.ToLower(o.Table)
		switch {
		case o.Name == schema.NotesTable, o.Name == schema.DialectView, strings.HasPrefix(o.Name, zoned.StampPrefix):
		case c.exact && o.Kind != "trigger" && namespace.IsReserved(o.Name):
		case o.Kind == "table", o.Kind == "view":
			relations = append(relations, o)
		default:
			dependents[table] = append(dependents[table], o)
		}
	}

	for _, o := range relations {
		name := strings.ToLower(o.Name)
		c.tables[name] = c.describeTable(o, dependents[name])
	}
}

// addObjects adds the objects of the database.
func (c *catalog) addObjects() {
	c.describeTables()
	tables := c.tables

	var sorted []*schema.Table
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		sorted = append(sorted, tables[name])
		c.classes[c.oid("class", tables[name].Name)] = true
		if t := tables[name]; t.Sequence != nil {
			c.counters[t.Name] = *t.Sequence
		}
	}
	if c.dumping && !c.exact {
		portable.CountRowids(sorted)
	}
	c.sequences = pgsql.Must(c.schema.Sequences(sorted))
	c.addRoutines()
	for _, t := range sorted {
		if t.Sequence == nil {
			c.addPart("table "+t.Name, c.relatedTo(t), func() {
				c.addTable(t, tables[strings.ToLower(t.PartitionOf)])
				c.addConstraints(t, tables)
			})
		}
	}
	c.addSequences(sorted, tables)
	c.addEnums()
	c.addDomains()
	c.addComposites()
	c.addExtensions()
	c.addComments(tables)
}

// oid returns the [OID] of a database object. After a hash collision, it uses the next free number.
func (c *catalog) oid(kind, name string) int64 {
	n := numberedName{storedName{kind, name}, c.assignOID(kind, name)}
	if len(c.numbered) == 0 || c.numbered[len(c.numbered)-1] != n {
		c.numbered = append(c.numbered, n)
	}
	return n.oid
}

func (c *catalog) assignOID(kind, name string) int64 {
	key := kind + " " + strings.ToLower(name)
	if c.oids[key] == 0 {
		oid := OID(kind, name)
		for c.names[oid] != "" {
			oid++
		}
		c.oids[key], c.names[oid] = oid, namespace.SQL(name)
		if kind == "class" || kind == "type" || kind == "row" {
			c.stored[oid] = storedName{kind, name}
		}
	}
	return c.oids[key]
}

// find returns the OID of a database object, or 0 if there is none.
func (c *catalog) find(kind, name string) int64 { return c.oids[kind+" "+strings.ToLower(name)] }

func (c *catalog) addClass(name, kind string, row Row) int64 {
	oid := c.oid("class", name)
	c.classes[oid] = true
	maps.Copy(row, Row{"oid": oid, "relname": name, "relkind": kind,
		"relowner": c.owner(), "reltuples": -1, "relpersistence": "p", "relreplident": "d",
		"relispopulated": row["relispopulated"] != false})
	c.add("pg_class", row)
	return oid
}

func yesNo(yes bool) string {
	if yes {
		return "YES"
	}
	return "NO"
}

// addTable adds a table or a view. parent is nil unless it is a partition.
func (c *catalog) addTable(t, parent *schema.Table) {
	t = routine.WithColumns(c.schema, t)
	view, kind, tableType := t.Kind == "view" || c.allViews, t.RelKind(), "BASE TABLE"
	if view {
		kind, tableType = "v", "VIEW"
	} else if t.Partitioning != nil {
		kind = "p"
	}
	checks := slices.DeleteFunc(slices.Clone(t.Constraints), func(k *schema.Constraint) bool {
		return !isCheck(k)
	})
	// Clients read relhastriggers as "may have triggers", and look for foreign keys only if it is
	// set. They tell tables from indexes by reltype.
	oid := c.addClass(t.Name, kind, c.withPartitioning(t, parent, Row{"relam": heapOID, "relnatts": len(t.Columns),
		"reltype":     c.oid("row", t.Name),
		"relhasrules": t.RelKind() != "r", "relispopulated": !t.Unpopulated,
		"relhasindex": !view, "relhastriggers": true, "relchecks": len(checks)}))
	row := Row{"table_name": t.Name, "table_type": tableType, "is_insertable_into": yesNo(!view),
		"is_typed": "NO", "tablename": t.Name, "tableowner": c.ownerName,
		"hasindexes": t.Indexes() != nil, "hastriggers": c.addTriggers(t, oid)}
	switch kind {
	case "m":
		row["matviewname"], row["matviewowner"], row["ispopulated"] = t.Name, c.ownerName, !t.Unpopulated
		row["definition"] = c.addRule(t, oid)
		c.add("pg_matviews", row)
	case "v":
		query := c.addRule(t, oid)
		c.add("tables", row)
		c.add("views", Row{"table_name": t.Name, "view_definition": query, "is_updatable": "NO"})
		c.add("pg_views", Row{"viewname": t.Name, "viewowner": c.ownerName,
			"definition": query})
	default:
		c.add("tables", row)
		c.add("pg_tables", row)
	}
	for i, kind := range c.texts.Types(t) {
		if !t.Columns[i].Hidden {
			c.addColumn(t, t.Columns[i], kind)
		}
	}
}

// addRule adds the rule that PostgreSQL implements a view with. It has the view's dependencies.
// The result is the view's query.
func (c *catalog) addRule(t *schema.Table, view int64) string {
	query, err := c.texts.View(t)
	if err != nil {
		c.refusals[view] = err
	}
	c.definitions[[2]int64{view}] = query
	rule := object{"pg_rewrite", c.oid("rule", t.Name)}
	c.add("pg_rewrite", Row{"oid": rule.oid, "rulename": "_RETURN", "ev_class": view,
		"ev_type": "1", "ev_enabled": "O", "is_instead": true})
	c.add("pg_depend", Row{"classid": relations()[rule.relation].oid, "objid": rule.oid,
		"refclassid": classOID, "refobjid": view, "deptype": "i"})
	c.depend(object{"pg_class", view}, object{"pg_namespace", c.schemaOID(c.path.SchemaOf(t.Name))})
	c.mentions = append(c.mentions, mention{rule, query, c.exact && reliesOnKey(query)})
	return query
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
