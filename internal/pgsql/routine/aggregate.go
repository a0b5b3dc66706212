package routine

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Aggregate is the part of a [Routine] that only CREATE AGGREGATE defines. The routine's inline body
// calls the transition function and then the final one, if there is one, and so follows their renaming.
//
// A call passes the arguments of all rows as one JSON array. Its elements are arrays, unless the
// aggregate has exactly one parameter.
type Aggregate struct {
	State   string  `json:"state"` // the type
	Initial *string `json:"initial,omitempty"`
}

// Support is a function that an aggregate calls.
type Support struct {
	Name    string
	Params  []Param
	Routine *Routine // nil if the function is built in
	Query   string   // calls it with the state as $1, and then the arguments
	Strict  bool
}

// supportParams returns the parameters of the aggregate's transition or final function.
func (r *Routine) supportParams(final bool) []Param {
	state := []Param{{Mode: "IN", Type: r.Aggregate.State}}
	if final {
		return state
	}
	return append(state, r.Params...)
}

// AddSupport adds a written name to an aggregate: first that of its transition function, and then that
// of its final function. toHome is like [ToHome] for a body with these parameters.
func (r *Routine) AddSupport(s *schema.Schema, name string, toHome func(string, []Param) string) {
	params := r.supportParams(r.Body != "")
	var args []string
	for i, p := range params {
		args = append(args, fmt.Sprintf("$%d::%s", i+1, namespace.Spell(FullType(s, p.Type))))
	}
	r.Body += toHome("RETURN "+namespace.SQL(name)+"("+strings.Join(args, ", ")+");", params)
}

// Supports returns the functions that AddSupport has added, or nil if the routine is no aggregate.
func (r *Routine) Supports(s *schema.Schema) (all []Support) {
	if r.Aggregate == nil {
		return nil
	}
	for c := NewCursor(r.Body); c.Accept("RETURN"); c.Expect(";") {
		from := c.At
		f := Support{Name: c.ObjectName(), Params: r.supportParams(all != nil)}
		c.Until()
		f.Query = "SELECT " + c.Since(from)
		f.Strict = !calledOnNull.Has(f.Name)
		named := OnPath(s.Home(), f.Name)
		if i := slices.IndexFunc(named, (&Routine{Params: f.Params}).HasInputsOf); i >= 0 {
			f.Routine, f.Strict = named[i], named[i].Strict
		} else if operation := operatorFunctions[f.Name]; operation != "" && len(f.Params) == 2 {
			f.Query = "SELECT " + operation
		}
		all = append(all, f)
	}
	return all
}

// calledOnNull lists the built-in functions that aggregates use and that are not strict.
var calledOnNull = syntax.NewKeywords("array_append array_cat array_remove array_replace concat concat_ws")

// operatorFunctions maps PostgreSQL's functions that implement operators to uses of those.
var operatorFunctions = func() map[string]string {
	all := map[string]string{}
	for operation, names := range map[string]string{
		"$1 || $2":         "textcat byteacat jsonb_concat tsvector_concat",
		"$1 + $2":          "int2pl int4pl int8pl float4pl float8pl numeric_add interval_pl",
		"$1 * $2":          "int2mul int4mul int8mul float4mul float8mul numeric_mul",
		"greatest($1, $2)": "int4larger int8larger float8larger numeric_larger text_larger",
		"least($1, $2)":    "int4smaller int8smaller float8smaller numeric_smaller text_smaller",
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = operation
		}
	}
	return all
}()

// Types returns the types of the parameters of [Support.Query].
func (f Support) Types(s *schema.Schema) (given []types.Type) {
	for _, p := range f.Params {
		given = append(given, TypeNamed(s.Home(), p.Type).Type)
	}
	return given
}
