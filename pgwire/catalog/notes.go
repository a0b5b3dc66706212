package catalog

import (
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
)

func (c *catalog) addExtensions() {
	for _, n := range pgsql.Must(c.schema.Notes(schema.ExtensionNote)) {
		c.add("pg_extension", Row{"oid": c.oid("extension", n.Name), "extname": n.Name,
			"extowner": c.owner(), "extnamespace": c.schemaOID(n.Value), "extversion": "1.0"})
	}
}

// addComments adds the comments on objects that exist.
func (c *catalog) addComments(tables map[string]*schema.Table) {
	ofPublic := "standard public schema" // pg_dump omits this one
	for _, n := range pgsql.Must(c.schema.Notes(schema.CommentNote)) {
		kind, name, _ := strings.Cut(n.Name, " ")
		constraint, ofConstraint := strings.CutPrefix(n.Part, "constraint ")
		switch t := tables[strings.ToLower(n.Name)]; {
		case t != nil && t.Column(n.Part) != nil:
			c.describePart(object{"pg_class", c.find("class", n.Name)}, place(t, n.Part), n.Value)
		case ofConstraint:
			c.describe(object{"pg_constraint", c.find("constraint", n.Name+"."+constraint)}, n.Value)
		case kind == "type" && n.Part != "":
			c.describeAttribute(name, n.Part, n.Value)
		case n.Part != "":
		case c.find("class", n.Name) != 0:
			c.describe(object{"pg_class", c.find("class", n.Name)}, n.Value)
		case kind == "type", kind == "extension":
			c.describe(object{"pg_" + kind, c.find(kind, name)}, n.Value)
		case n.Name == "schema public":
			ofPublic = n.Value
		case kind == "schema":
			c.describe(object{"pg_namespace", c.find("schema", schemaKey(name))}, n.Value)
		}
	}
	if c.exact || c.dumping {
		c.describe(object{"pg_namespace", publicOID}, ofPublic)
	}
}

// describe adds the comment on an object, if both exist.
func (c *catalog) describe(o object, comment string) { c.describePart(o, 0, comment) }

func (c *catalog) describePart(o object, column int64, comment string) {
	if o.oid != 0 && comment != "" {
		c.comments[[2]int64{o.oid, column}] = comment
		c.add("pg_description", Row{"objoid": o.oid, "classoid": relations()[o.relation].oid,
			"objsubid": column, "description": comment})
	}
}
