package catalog

import (
	"cmp"
	"strings"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// operatorClasses returns the OID of the operator class of each key of an index. Only postgresql
// databases have them, and list those that are in use.
func (c *catalog) operatorClasses(t *schema.Table, x schema.Index) []int64 {
	oids, method := make([]int64, len(x.Keys)), cmp.Or(x.Method, "btree")
	for i := 0; c.exact && i < len(oids); i++ {
		usual := defaultClass(t.Column(x.Keys[i]))
		name := usual
		if x.Parts != nil {
			name = cmp.Or(namedClass(x.Parts[i].Options), usual)
		}
		oids[i] = c.oid("opclass", method+" "+name)
		c.share("pg_opclass", Row{"oid": oids[i], "opcname": name, "opcmethod": indexMethods[method],
			"opcnamespace": systemOID, "opcowner": OwnerOID, "opcdefault": name == usual})
	}
	return oids
}

// defaultClass returns the name of the operator class that a column has unless an index names
// another. An expression, for which column is nil, counts as text.
func defaultClass(column *schema.Column) string {
	switch {
	case column == nil:
		return "text_ops"
	case column.Type.IsArray():
		return "array_ops"
	case column.Enum != "":
		return "enum_ops"
	case column.Type.Is(types.Varchar):
		return "text_ops"
	}
	return strings.Replace(column.Type.Info().Name, "cidr", "inet", 1) + "_ops"
}

// namedClass returns the operator class among the options of an index key, or "".
func namedClass(options string) string {
	for t := range syntax.Scan(options) {
		if strings.HasSuffix(t.Folded(), "_ops") {
			return t.Folded()
		}
	}
	return ""
}
