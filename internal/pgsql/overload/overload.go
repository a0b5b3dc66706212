// Package overload decides which schema a call in a definition means, if several on the search path have
// functions of its name. The definition is stored with that schema, because the path is not stored.
package overload

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// ToHome is like [routine.ToHome], which refuses the calls that remain undecided.
func ToHome(s *schema.Schema, source string, in Scope) string {
	if s.IsPostgreSQL() && !s.Path.IsHome() {
		c := chooser{schema: s, scope: in, bound: map[*syntax.Tree]map[int]string{}}
		source = namespace.RewriteCalls(source, c.qualify)
	}
	return routine.ToHome(s, source)
}

type chooser struct {
	schema *schema.Schema
	scope  Scope
	bound  map[*syntax.Tree]map[int]string // the results of [bind.Routines]
}

// qualify returns the name of a call, with a schema if it needs one and its arguments decide.
func (c chooser) qualify(tree *syntax.Tree, call *syntax.Call) string {
	written := namespace.Of(tree, call.Name)
	found := routine.OnPath(c.schema, written)
	if routine.InOneSchema(found) {
		return written
	}
	if stored := c.byTypes(tree, call); stored != "" {
		return c.schema.Path.Full(stored)
	}

	fitting := slices.DeleteFunc(slices.Clone(found), func(r *routine.Routine) bool { return !takes(r, len(call.Args)) })
	switch {
	case pgfunc.Exists(written), !routine.InOneSchema(fitting):
		return written
	case len(fitting) == 0: // the binder reports that
		return c.schema.Path.Full(found[0].Name)
	}
	return c.schema.Path.Full(fitting[0].Name)
}

// byTypes returns the stored name of the routine that the binder chooses for a call, or "".
func (c chooser) byTypes(tree *syntax.Tree, call *syntax.Call) string {
	before := "SELECT 1 FROM " + strings.Join(append(c.scope.sources(c.schema), "LATERAL ("), ", ")

	if _, tried := c.bound[tree]; !tried {
		c.bound[tree] = bind.Routines(c.schema, before+withNamedParameters(tree)+"\n) AS definition")
	}
	return c.bound[tree][len(before)+tree.Tokens[call.Name.To-1].Pos]
}

// takes reports whether a routine may be called with so many arguments. An aggregate's may be a *.
func takes(r *routine.Routine, count int) bool {
	inputs := r.Inputs()
	if count <= len(inputs) {
		return count == len(inputs) || inputs[count].Default != ""
	}
	return r.Aggregate != nil || len(inputs) > 0 && inputs[len(inputs)-1].Mode == "VARIADIC"
}
