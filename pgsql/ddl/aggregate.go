package ddl

import (
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// tuningOptions are the options of CREATE AGGREGATE that affect only how PostgreSQL computes the result.
var tuningOptions = syntax.NewKeywords(`sspace finalfunc_modify combinefunc serialfunc deserialfunc msfunc
	minvfunc mstype msspace mfinalfunc mfinalfunc_modify minitcond sortop`)

func (c routineChange) createAggregate() {
	r := &routine.Routine{Language: "sql", Inline: true, Volatility: "STABLE", Aggregate: &routine.Aggregate{}}
	r.Name = pgddl.Place(c.session(), routine.Permanent(c.ObjectName()))
	isOldSyntax := c.Peek(2).Is("=") // which has the option BASETYPE instead
	if !isOldSyntax {
		r.Params = c.params()
	}
	functions := map[string]string{}
	c.Expect("(")
	for more := true; more; more = c.Accept(",") {
		c.aggregateOption(r, functions)
	}
	c.Expect(")")
	if isOldSyntax && r.Params == nil {
		fail("42P13", "aggregate input type must be specified")
	}
	if r.Aggregate.State == "" || functions["sfunc"] == "" {
		fail("42P13", "an aggregate needs SFUNC and STYPE")
	}
	r.AddSupport(c.schema(), functions["sfunc"], c.toHome)
	if final := functions["finalfunc"]; final != "" {
		r.AddSupport(c.schema(), final, c.toHome)
	}
	r.Returns = c.checkAggregate(r)
	old := c.routines().Find(r.Key())
	if old != nil {
		c.checkReplacement(old, r)
		r.Comment = old.Comment
	}
	c.store(old, r)
}

func (c routineChange) aggregateOption(r *routine.Routine, functions map[string]string) {
	a, option := r.Aggregate, c.Name()
	c.Expect("=")
	switch {
	case option == "sfunc", option == "finalfunc":
		functions[option] = c.ObjectName()
	case option == "stype":
		a.State = c.typeName()
	case option == "basetype":
		r.Params = []routine.Param{{Mode: "IN", Type: c.typeName()}}
	case option == "initcond" && c.Peek(0).Kind == syntax.String:
		a.Initial = new(c.Text())
	case option == "initcond":
		a.Initial = new(c.Until(","))
	case option == "parallel":
		r.Parallel = c.OneOf("SAFE", "RESTRICTED", "UNSAFE")
	case tuningOptions.Has(option):
		isSigned := c.SeesAny("-", "+") && c.Peek(1).Kind == syntax.Number
		if c.Peek(0).Kind == syntax.Symbol && !isSigned && !c.Peek(1).Is(",") && !c.Peek(1).Is(")") {
			c.refuseSlip("the option "+option+" has several values", "write one")
		}
		c.Until(",")
	default:
		refuse("the aggregate option "+syntax.QuoteName(option), "use SFUNC, STYPE, INITCOND and FINALFUNC")
	}
}

// checkAggregate checks a new aggregate, and returns the type of its result.
func (c routineChange) checkAggregate(r *routine.Routine) string {
	a, supports := r.Aggregate, r.Supports(c.schema())
	transition := supports[0]
	for _, p := range transition.Params {
		if p.Mode != "IN" || p.Default != "" || routine.TypeNamed(c.schema().Home(), p.Type).IsRow() {
			refuse("an aggregate with VARIADIC, a default or a row", "use an array or jsonb")
		}
	}
	if c.resultOf(transition) != a.State {
		fail("42804", "return type of transition function %s is not %s", transition.Name, a.State)
	}
	if a.Initial != nil {
		c.typeOfQuery("SELECT "+syntax.QuoteText(*a.Initial)+"::"+namespace.Spell(a.State), nil)
	} else if transition.Strict && (r.Params == nil || r.Params[0].Type != a.State) {
		fail("42P13", "must not omit initial value when transition function is strict and "+
			"transition type is not compatible with input type")
	}
	return c.resultOf(supports[len(supports)-1])
}

// resultOf returns the type that a function of an aggregate returns.
func (c routineChange) resultOf(f routine.Support) string {
	if r := f.Routine; r != nil && r.Kind() == "function" && !r.Set && r.Returns != routine.Record {
		return r.Returns
	}
	if routine.OnPath(c.schema().Home(), f.Name) != nil {
		fail("42883", "no function %s takes exactly the aggregate's types and returns one value", f.Name)
	}
	return c.typeOfQuery(f.Query, f.Types(c.schema()))
}

// typeOfQuery returns the name of the type of a query's first column.
func (c routineChange) typeOfQuery(query string, given []types.Type) string {
	env := c.session().Env()
	env.Schema = c.schema().Home()
	plan, err := bind.Statement(pgsql.Must(env.Schema.Parse(query)), env, given)
	if e, ok := err.(*pgsql.Error); ok { // its position is not in the client's statement
		fail(e.State, "%s", e.Message)
	}
	return pgsql.Must(plan, err).Columns[0].Type.Unsized().String()
}

// dependentAggregates returns the aggregates that call r.
func (c routineChange) dependentAggregates(r *routine.Routine) (all []dependent) {
	calls := func(f routine.Support) bool { return f.Routine != nil && f.Routine.Key() == r.Key() }
	for _, other := range c.routines().All() {
		if slices.ContainsFunc(other.Supports(c.schema()), calls) {
			all = append(all, dependent{description: "aggregate " + other.Key(), drop: other.Drop(c.schema())})
		}
	}
	return all
}
