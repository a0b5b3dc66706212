package plpgsql

import (
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// folding holds the translated functions of an aggregate.
type folding struct {
	given             []types.Type // of the state and the arguments
	transition, final *plan
	strict            bool
}

// prepareFolding translates the functions of the aggregate, unless that is still valid.
func (f *frame) prepareFolding() *folding {
	env := f.env()
	if f.folding != nil && f.folding.transition.fits(f, env) {
		return f.folding
	}
	supports := f.Supports(env.Schema)
	g := &folding{given: supports[0].Types(env.Schema), strict: supports[0].Strict}
	g.transition = f.translate(&query{text: supports[0].Query}, env, g.given)
	for _, final := range supports[1:] {
		g.final = f.translate(&query{text: final.Query}, env, g.given[:1])
	}
	f.folding = g
	return g
}

// fold returns the value of an aggregate for the arguments of all rows.
func (f *frame) fold(collected any) (state any) {
	g := f.prepareFolding()
	started := f.Aggregate.Initial != nil
	if started {
		state = f.convert(*f.Aggregate.Initial, text, g.given[0])
	}
	defer f.borrow(collected)()
	for _, row := range pgsql.Must(types.Elements(collected)) {
		pgsql.Abort(f.host.Err())
		switch args := arguments(row, g.given[1:]); {
		case g.strict && slices.Contains(args, nil):
		case g.strict && !started && len(args) > 0:
			state, started = args[0], true
		default:
			state = f.apply(g.transition, append([]any{state}, args...))
		}
	}
	if g.final != nil {
		return f.apply(g.final, []any{state})
	}
	return state
}

// arguments decodes the arguments of an aggregate for one row.
func arguments(row any, of []types.Type) []any {
	args := []any{row}
	if len(of) != 1 {
		args = pgsql.Must(types.Elements(row))
	}
	if len(args) != len(of) {
		fail("42883", "the aggregate takes %d arguments", len(of))
	}
	for i, t := range of {
		if t.Is(types.Bytea, types.Float4, types.Float8) {
			args[i] = pgsql.Must(types.Cast(args[i], types.Type{}, t))
		}
	}
	return args
}

// apply returns the value of a query that calls a function.
func (f *frame) apply(p *plan, args []any) any {
	r := f.runPlan(p, args, 1)
	f.release(r)
	if r.count != 1 {
		fail("42804", "the functions of aggregate %s must return one value", f.Key())
	}
	return r.first()[0]
}
