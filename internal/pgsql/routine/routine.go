package routine

import (
	"cmp"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

// Routine is a function or a procedure. It is stored as JSON. Types are given by their canonical
// names; see [TypeName].
type Routine struct {
	Name       string   `json:"name"`
	Procedure  bool     `json:"procedure,omitempty"`
	Params     []Param  `json:"params,omitempty"`
	Returns    string   `json:"returns"`
	Set        bool     `json:"set,omitempty"`
	Language   string   `json:"language"` // sql or plpgsql
	Body       string   `json:"body"`
	Inline     bool     `json:"inline,omitempty"` // the body is RETURN … or BEGIN ATOMIC … END
	Volatility string   `json:"volatility"`       // IMMUTABLE, STABLE or VOLATILE
	Strict     bool     `json:"strict,omitempty"`
	Definer    bool     `json:"definer,omitempty"`
	Leakproof  bool     `json:"leakproof,omitempty"`
	Parallel   string   `json:"parallel,omitempty"`
	Cost       string   `json:"cost,omitempty"`
	Rows       string   `json:"rows,omitempty"`
	SearchPath []string `json:"search_path,omitempty"`
	Comment    string   `json:"comment,omitempty"`

	// RefusesSlips is not set in a routine of release 0.7.0 or earlier, whose body keeps its answers.
	RefusesSlips bool `json:"refuses_slips,omitempty"`

	Aggregate *Aggregate `json:"aggregate,omitempty"`
}

// Param is a parameter of a routine, or a column of RETURNS TABLE.
type Param struct {
	Name    string `json:"name,omitempty"`
	Mode    string `json:"mode"` // IN, OUT, INOUT, VARIADIC or TABLE
	Type    string `json:"type"`
	Default string `json:"default,omitempty"`
}

// The result types that no column can have.
const (
	Void       = "void"
	Record     = "record"
	TriggerRow = "trigger"
)

// MaxParams limits the parameters of a routine, so that a set of them fits into an integer.
const MaxParams = 63

// IsInput reports whether the caller passes a value.
func (p Param) IsInput() bool { return p.Mode != "OUT" && p.Mode != "TABLE" }

// IsOutput reports whether the parameter is a column of the result.
func (p Param) IsOutput() bool { return p.Mode != "IN" && p.Mode != "VARIADIC" }

// Inputs returns the parameters that the caller passes.
func (r *Routine) Inputs() []Param { return r.paramsThat(Param.IsInput) }

// Outputs returns the parameters that are columns of the result.
func (r *Routine) Outputs() []Param { return r.paramsThat(Param.IsOutput) }

func (r *Routine) paramsThat(are func(Param) bool) (params []Param) {
	for _, p := range r.Params {
		if are(p) {
			params = append(params, p)
		}
	}
	return params
}

// Key identifies the routine by its name and the types of its inputs.
func (r *Routine) Key() string {
	var names []string
	for _, p := range r.Inputs() {
		names = append(names, p.Type)
	}
	return syntax.Identifier(r.Name) + "(" + strings.Join(names, ",") + ")"
}

// Kind returns "function", "procedure" or "aggregate".
func (r *Routine) Kind() string {
	if r.Procedure {
		return "procedure"
	} else if r.Aggregate != nil {
		return "aggregate"
	}
	return "function"
}

// Arguments returns the parameters as pg_get_function_arguments prints them.
func (r *Routine) Arguments(defaults bool) string {
	var list []string
	for _, p := range r.Params {
		text := p.declaration()
		if p.Mode != "IN" || r.Procedure {
			text = p.Mode + " " + text
		}
		if defaults && p.Default != "" {
			text += " DEFAULT " + p.Default
		}
		if p.Mode != "TABLE" {
			list = append(list, text)
		}
	}
	return namespace.Spell(strings.Join(list, ", "))
}

func (p Param) declaration() string {
	if p.Name == "" {
		return p.Type
	}
	return syntax.Identifier(p.Name) + " " + p.Type
}

// ResultText returns the result as pg_get_function_result prints it.
func (r *Routine) ResultText() string {
	var columns []string
	for _, p := range r.Params {
		if p.Mode == "TABLE" {
			columns = append(columns, p.declaration())
		}
	}
	switch {
	case columns != nil:
		return "TABLE(" + namespace.Spell(strings.Join(columns, ", ")) + ")"
	case r.Set:
		return "SETOF " + namespace.Spell(r.Returns)
	}
	return namespace.Spell(r.Returns)
}

// Definition returns the statement that creates the routine in a schema, as pg_get_functiondef prints it.
func (r *Routine) Definition(space string) string {
	lines := []string{"CREATE OR REPLACE " + strings.ToUpper(r.Kind()) + " " + syntax.Identifier(space) + "." +
		syntax.Identifier(namespace.Bare(r.Name)) + "(" + r.Arguments(true) + ")"}
	if !r.Procedure {
		lines = append(lines, " RETURNS "+r.ResultText())
	}
	lines = append(lines, " LANGUAGE "+r.Language)
	if options := r.options(); options != "" {
		lines = append(lines, options)
	}
	if r.SearchPath != nil {
		var schemas []string
		for _, name := range r.SearchPath {
			schemas = append(schemas, syntax.QuoteText(name))
		}
		lines = append(lines, " SET search_path TO "+strings.Join(schemas, ", "))
	}
	body, tag := r.Body, "$"+r.Kind()
	for strings.Contains(body, tag) {
		tag += "x"
	}
	if !r.Inline {
		body = "AS " + tag + "$" + body + tag + "$"
	}
	return strings.Join(append(lines, body), "\n") + "\n"
}

func (r *Routine) options() (text string) {
	add := func(applies bool, words string) {
		if applies {
			text += " " + words
		}
	}
	add(r.Volatility != "VOLATILE", r.Volatility)
	add(cmp.Or(r.Parallel, "UNSAFE") != "UNSAFE", "PARALLEL "+r.Parallel)
	add(r.Strict, "STRICT")
	add(r.Definer, "SECURITY DEFINER")
	add(r.Leakproof, "LEAKPROOF")
	add(cmp.Or(r.Cost, "100") != "100", "COST "+r.Cost)
	add(cmp.Or(r.Rows, "1000") != "1000", "ROWS "+r.Rows)
	return text
}

// Form is the way in which a call returns its result.
type Form int64

// The forms of a result.
const (
	AsValue Form = iota // one value; several columns become the text of a record
	AsArray             // a JSON array of such values
	AsRows              // a JSON array with an array for each row
)

// The SQL functions that call a routine, without their prefix. Their arguments are the routine's
// key, the set of inputs that are left to their defaults, a [Form], and the other inputs.
const (
	CallImmutable = "call_immutable"
	CallReading   = "call_reading"
	CallWriting   = "call_writing"
)

// Call describes a statement that does nothing but call a routine.
type Call struct {
	Routine   *Routine
	Omitted   int64    // a bit for each input that is left to its default
	Arguments string   // a query for the other inputs, in PostgreSQL's dialect
	Form      Form     // AsRows if each output is a column
	Targets   []string // the arguments that stand for the outputs of a procedure
}
