package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

// This file lists the built-in functions and casts. Their OIDs are not PostgreSQL's, but like those they are
// below the OIDs of users' objects.
const (
	firstFunctionOID = 7000
	firstCastOID     = 10_000
	anyElementOID    = 2283
)

// builtInFunction is one form of a function. Its types are written as in a signature.
type builtInFunction struct {
	name   string
	kind   pgfunc.Kind
	params []string
	result string
}

// boundFunctions has the functions that the binder translates by itself.
var boundFunctions = map[string]builtin.Signature{
	"nextval": "regclass -> int8", "currval": "regclass -> int8", "setval": "regclass int8 -> int8", "lastval": "-> int8",
	"current_database": "-> name", "current_schema": "-> name", "version": "-> text", "pg_notify": "text text -> void",
	"pg_typeof": "any -> regtype", "pg_trigger_depth": "-> int4", "enum_range": "any -> any",
}

// dialectFunctions returns the functions of package pgfunc, and their rows of pg_proc.
var dialectFunctions = sync.OnceValues(func() (all []builtInFunction, rows [][]any) {
	for _, name := range slices.Sorted(slices.Values(pgfunc.Names())) {
		for _, o := range pgfunc.Overloads(name) {
			f := builtInFunction{name: name, kind: o.Kind, result: o.Results[0].Word}
			for _, p := range o.Params {
				f.params = append(f.params, p.Word)
			}
			if len(o.Results) > 1 {
				f.result = "record"
			}

			rows = append(rows, f.values(len(all)))
			all = append(all, f)
		}
	}
	return all, rows
})

// builtInFunctions returns the functions of a postgresql database in the order of their OIDs. pg_dump gets none.
func (c *query) builtInFunctions() []builtInFunction {
	if c.builtIn != nil || !c.catalog().exact || c.dumping() {
		return c.builtIn
	}

	signatures := maps.Clone(boundFunctions)
	for name, f := range c.functions() {
		signatures[name] = f.Signature
	}

	shared, _ := dialectFunctions()
	c.builtIn = slices.Clone(shared)
	for _, name := range slices.Sorted(maps.Keys(signatures)) {
		if !pgfunc.Exists(name) && !strings.HasPrefix(name, "reference") { // those implement casts
			params, result := signatures[name].Parts()
			c.builtIn = append(c.builtIn, builtInFunction{name: name, params: params, result: result})
		}
	}
	return c.builtIn
}

// withBuiltInFunctions completes the rows of pg_proc.
func (c *query) withBuiltInFunctions(own *rowSet) *rowSet {
	all := c.builtInFunctions()
	if all == nil {
		return own
	}

	_, shared := dialectFunctions()
	rows := slices.Concat(own.rows, shared)
	for i := len(shared); i < len(all); i++ {
		rows = append(rows, all[i].values(i))
	}
	return &rowSet{rows: rows}
}

// builtInFunctionOID returns the OID of the only function that fits a name, which may have types, or nil.
func (c *query) builtInFunctionOID(written string) (oid any) {
	name, list, hasTypes := strings.Cut(strings.TrimPrefix(strings.ToLower(written), "pg_catalog."), "(")
	params := typeOIDs(strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ')' }))

	for i, f := range c.builtInFunctions() {
		switch {
		case f.name != name, hasTypes && !slices.Equal(typeOIDs(f.params), params):
		case oid != nil:
			return nil
		default:
			oid = int64(firstFunctionOID + i)
		}
	}
	return oid
}

var functionKinds = map[pgfunc.Kind]string{pgfunc.Scalar: "f", pgfunc.Set: "f", pgfunc.Aggregate: "a", pgfunc.Window: "w"}

// values returns the row of pg_proc for the function at a position of [query.builtInFunctions].
func (f builtInFunction) values(position int) []any {
	row := Row{"oid": firstFunctionOID + position, "proname": f.name, "pronamespace": systemOID, "proowner": OwnerOID,
		"prokind": functionKinds[f.kind], "proretset": f.kind == pgfunc.Set, "prosrc": f.name, "prorettype": typeOID(f.result),
		"pronargs": len(f.params), "proargtypes": types.ArrayOf(typeOIDs(f.params))}
	return relations()["pg_proc"].values(row, "", "")
}

func typeOID(word string) int64 {
	word = strings.Trim(word, " .?")
	return cmp.Or(int64(types.NamedExactly(word).OID), pseudoTypes[word], anyElementOID)
}

func typeOIDs(words []string) []int64 {
	oids := make([]int64, len(words))
	for i, word := range words {
		oids[i] = typeOID(word)
	}
	return oids
}

var castContexts = map[pgfunc.Context]string{pgfunc.Implicit: "i", pgfunc.Assignment: "a", pgfunc.Explicit: "e"}

// casts returns the rows of pg_cast. Like PostgreSQL, it omits the conversions of all types to and from text.
func (c *query) casts() (rows []Row) {
	if c.dumping() {
		return nil
	}

	all := types.All
	if c.catalog().exact {
		all = slices.Concat(all, types.Additional)
	}

	isText := func(t types.Type) bool { return t.IsText() || t.Is(types.CIText) }
	for _, source := range all {
		for _, target := range all {
			from, to := types.Of(source.OID).Exact(), types.Of(target.OID).Exact()
			context := castContexts[pgfunc.CastContext(from, to)]
			if context != "" && from != to && isText(from) == isText(to) {
				rows = append(rows, Row{"oid": firstCastOID + len(rows), "castsource": from.OID, "casttarget": to.OID,
					"castcontext": context, "castmethod": "f"})
			}
		}
	}
	return rows
}
