package pgwire

import (
	"slices"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file supports a postgresql database whose objects are in another schema than public.

// searched returns the schemas of the search path. New objects go into the first.
func (n *session) searched() []string { return pgsetting.Schemas(n.settings, n.executor.namespace) }

// currentSchema returns the value of current_schema().
func (n *session) currentSchema() string {
	if n.executor.namespace == "public" {
		return "public"
	}
	return n.searched()[0]
}

// boundConstants returns the values that the binder writes into statements.
func (n *session) boundConstants() map[string]string {
	if now := n.currentSchema(); now != n.constants["current_schema"] {
		n.constants = with(n.constants, "current_schema", now)
	}
	return n.constants
}

// schemaObjects are the objects that go into the current schema unless their names have another.
var schemaObjects = []string{"TABLE", "VIEW", "SEQUENCE", "TYPE", "DOMAIN", "FUNCTION", "PROCEDURE", "INTO"}

// checkNamespace refuses to create an object that PostgreSQL would put beside the database's others.
func (n *session) checkNamespace(tree *syntax.Tree) error {
	namespace, verb := n.executor.namespace, tree.Root.(*syntax.Definition).Verb
	if n.currentSchema() == namespace || verb != "CREATE" && verb != "SELECT" {
		return nil
	}
	for i, t := range tree.Tokens {
		if t.Is("TEMP") || t.Is("TEMPORARY") || t.Is("INDEX") || t.Is("TRIGGER") {
			break
		} else if !slices.ContainsFunc(schemaObjects, t.Is) {
			continue
		}
		name := slices.DeleteFunc(slices.Clone(tree.Tokens[i+1:]), func(t syntax.Token) bool {
			return slices.ContainsFunc([]string{"IF", "NOT", "EXISTS", "TABLE"}, t.Is)
		})
		if len(name) > 1 && (name[1].Is(".") || name[0].Is("TEMP") || name[0].Is("TEMPORARY")) {
			break
		}
		return pgsql.Unsupported("an object in the schema public", "this database keeps all objects in "+
			syntax.Identifier(namespace)+": put that first into search_path, or drop that schema")
	}
	return nil
}

// namesPath reports whether a token of SET names the search path.
func namesPath(t syntax.Token) bool { return t.Is("SCHEMA") || t.Folded() == "search_path" }
