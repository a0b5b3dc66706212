package catalog

import (
	"strings"

	"trivet/internal/pgsql/portable"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// For pg_dump, everything belongs to the role that PostgreSQL predefines for the owner of the
// current database. So a dump restores without an account of ours.
const (
	databaseOwner    = "pg_database_owner"
	databaseOwnerOID = 6171
)

func (c *catalog) owner() int64 {
	if c.dumping {
		return databaseOwnerOID
	} else if c.ownerName != Owner {
		return OID("role", c.ownerName)
	}
	return OwnerOID
}

// describePublic gives the schema public the properties of a new database's, which pg_dump omits.
func (c *catalog) describePublic(namespace Row) {
	namespace["nspowner"] = databaseOwnerOID
	namespace["nspacl"] = types.ArrayOf([]string{databaseOwner + "=UC/" + databaseOwner,
		"=U/" + databaseOwner})
}

// Default privileges, by the letter of a kind of object.
var (
	ownerPrivileges = map[string]string{"r": "arwdDxt", "s": "rwU", "n": "UC", "f": "X", "d": "CTc",
		"l": "U", "T": "U", "F": "U", "S": "U", "L": "rw", "t": "C"}
	publicPrivileges = map[string]string{"f": "X", "d": "Tc", "l": "U", "T": "U"}
)

// defaultACL implements acldefault.
func (c *query) defaultACL(a builtin.Args) any {
	owner := syntax.Identifier(types.String(c.role(a[1:])))
	var items []string
	if granted := publicPrivileges[a.Text(0)]; granted != "" {
		items = append(items, "="+granted+"/"+owner)
	}
	if granted := ownerPrivileges[a.Text(0)]; granted != "" {
		items = append(items, owner+"="+granted+"/"+owner)
	}
	return types.ArrayOf(items)
}

// sequenceTable lets pg_dump read a sequence as a table, where the database has no such view. It
// returns nil if there is no such sequence.
func (s *Session) sequenceTable(name string) *schema.Table {
	memory := s.newMemory()
	defer memory.Release()
	for _, q := range s.load(memory).sequences {
		if q.Name == name {
			return counterTable(name)
		}
	}
	return nil
}

func counterTable(name string) *schema.Table {
	return &schema.Table{Object: schema.Object{Name: name}, Columns: []*schema.Column{
		{Name: "last_value", Type: types.Of(types.Int8)},
		{Name: "is_called", Type: types.Of(types.Bool)},
	}}
}

// counterOf returns the row of a [counterTable].
func (c *query) counterOf(name string) *rowSet {
	for _, q := range c.catalog().sequences {
		if strings.EqualFold(q.Name, name) {
			last := pgsql.Must(portable.LastValue(pgsql.Must(c.Schema()), q))
			return &rowSet{rows: [][]any{{max(last, 1), min(max(last, 0), 1)}}}
		}
	}
	return &rowSet{}
}
