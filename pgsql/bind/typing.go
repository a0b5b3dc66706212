package bind

import (
	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// typing is a set of rules that give expressions their types and stored forms.
type typing interface {
	expressionRules
	conversionRules
	callRules
}

// exactTyping follows PostgreSQL, and stores values in their exact forms. Its methods are in typed*.go.
type exactTyping struct{ *binder }

// looseTyping follows SQLite unless an operand is strict. It applies to the other dialects and to the
// catalogue. Stored schemas depend on its results, so it gets no new forms.
//
// A parameter whose context is an untyped SQLite column is announced as [types.Any], because pgx refuses
// to send a number as text. In the dialect postgresql it is text there too.
type looseTyping struct{ *binder }

// chooseTyping returns the rules for the statement.
func (b *binder) chooseTyping() typing {
	if b.hasExactTypes() {
		return exactTyping{b}
	}
	return looseTyping{b}
}

// useCatalog makes the statement run on the catalogue. If an expression already has an exact type,
// [Statement] starts again.
func (b *binder) useCatalog() {
	b.plan.System = true
	b.rules = looseTyping{b}
}

// rulesFor returns the rules for a cast to a type. Only the catalogue has regclass and the like.
func (b *binder) rulesFor(to types.Type) typing {
	if to.IsReference() || to.Is(types.RegProc) {
		return looseTyping{b}
	}
	return b.rules
}

// expressionRules bind the nodes of expressions.
type expressionRules interface {
	numberLiteral(n syntax.Node, written string) value
	binaryLiteral(*syntax.Literal) value
	unary(*syntax.Unary) value
	binary(*syntax.Binary) value
	among(*syntax.Among) value
	quantified(*syntax.Quantified) value
	array(*syntax.Array) value
	subscript(*syntax.Subscript) value
	field(*syntax.Field) value
	plainCast(*syntax.Cast) value
	caseResult(n *syntax.Case, results []value) value

	// complete is the last step for each expression.
	complete(value) value
	// reject aborts with an error in the use of types, unless the rules leave that use to SQLite.
	reject(syntax.Node, error)
}

// conversionRules convert values that have been bound.
type conversionRules interface {
	coerceOpen(v value, to types.Type) value
	castValue(v value, to types.Type) value
	assignValue(v value, to types.Type)
	packRow(v value, to types.Type, context pgfunc.Context) value
	toCommonType([]value) types.Type
	compareScalars(values []value, order bool)
	element(sql string, t types.Type) string
	withCollation(sql string, t types.Type) string
	makeEditable(*syntax.Subquery, []column)

	// convertsEachRow reports whether a conversion goes inside a subquery instead of around it.
	convertsEachRow(*syntax.Subquery) bool
	// storedZone returns the SQL of the time zone for SQL that is stored in the schema.
	storedZone() string
	// describe marks the parameters and results of a plan with their stored forms.
	describe(*Plan)
}

// callRules bind calls of functions.
type callRules interface {
	// functionName returns the name of the function that a call means.
	functionName(written string) string
	// usesFunction, usesSetFunction and usesClockWord report whether to look in package pgfunc.
	usesFunction(invocation) bool
	usesSetFunction(name string) bool
	usesClockWord(name string) bool
	// checkFunction refuses an unknown function, unless the rules leave it to SQLite.
	checkFunction(invocation)
	// argument converts a value for a parameter of package pgfunc.
	argument(value, pgfunc.Param) value
	// resultOf replaces a node by the SQL of an overload.
	resultOf(n syntax.Node, m pgfunc.Match, sql string) value
	// recordColumn returns c with the SQL that collects its values from an array of JSON objects.
	recordColumn(objects string, c column) column
	// constantType returns the type of one of [Env.Constants].
	constantType(name string) types.Type
}
