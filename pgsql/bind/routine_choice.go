package bind

import (
	"trivet/pgsql"
	"trivet/pgsql/schema"
)

// Routines returns the stored names of the users' routines that a query calls, by the position of the
// name in sql. It omits the calls that an error keeps from being bound.
func Routines(s *schema.Schema, sql string) (chosen map[int]string) {
	defer pgsql.Recover(new(error))
	chosen = map[int]string{}

	b := newBinder(pgsql.Must(s.Parse(sql)), Env{Schema: s, onlyLastingEffects: true})
	b.stored, b.defining, b.chosen = true, true, chosen
	b.statement(b.tree.Root)
	return chosen
}

// noteChoice records the routine of a call for [Routines].
func (b *binder) noteChoice(c invocation, o *overload) {
	if b.chosen != nil && !c.Name.Empty() {
		b.chosen[b.tree.Tokens[c.Name.To-1].Pos] = o.Name
	}
}

// hides reports whether o, which is earlier on the search path, takes the arguments as the same types as a
// routine of another schema. They then differ only in parameters with defaults.
func (o *overload) hides(later *overload) bool {
	taken := map[*value]string{}
	for i, v := range o.args {
		taken[v] = o.params[i].Type
	}

	for i, v := range later.args {
		if v != nil && taken[v] != later.params[i].Type {
			return false
		}
	}
	return o.Name != later.Name
}
