package ddl

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file refuses what PostgreSQL's grammar does not take in the definition of a routine or a trigger.

func (c routineChange) allowsSlips() bool { return c.session().Env().AllowsSlips }

// refuseSlip aborts with a syntax error at the cursor, unless the statement may have slips.
func (c routineChange) refuseSlip(problem, cure string) {
	if !c.allowsSlips() {
		c.Fail(slip.Error("42601", problem, cure))
	}
}

// checkExpression aborts unless a source is one expression without slips.
func (c routineChange) checkExpression(source string) {
	_, err := c.schema().Parse("SELECT (" + source + "\n)")
	if e, ok := errors.AsType[*pgsql.Error](err); ok {
		pgsql.Abort(&pgsql.Error{State: e.State, Message: e.Message, Hint: e.Hint})
	}
	if !c.allowsSlips() {
		pgsql.Abort(slip.RefuseSource(source))
	}
}

// checkType aborts unless a text is the name of one type, in a schema that exists.
func (c routineChange) checkType(written string) {
	name := routine.NewCursor(written)
	if slices.ContainsFunc(name.Tokens, func(t syntax.Token) bool { return t.Is("%") }) {
		for name.Name(); name.Accept("."); { // table.column%TYPE
			name.Name()
		}
		if !name.Sees("%") {
			c.refuseSlip("%TYPE takes one column", "write table.column%TYPE")
		}
		return
	}

	c.checkExpression("NULL::" + written)
	if space := name.Peek(0).Folded(); name.Peek(1).Is(".") && space != namespace.Temporary && !namespace.IsSystem(space) {
		pgsql.Abort(c.schema().Path.Require(space))
	}
}

// typeKeywords name types, and cannot name a parameter.
var typeKeywords = syntax.NewKeywords("bigint boolean decimal float int integer numeric real smallint varchar")

// refuseTypeAsName aborts if a type stands in the place of a parameter's name, as when a comma is missing.
func (c routineChange) refuseTypeAsName() {
	if t := c.Peek(0); t.Kind == syntax.Word && typeKeywords.Has(t.Text) {
		c.refuseSlip("the type "+t.Text+" cannot name a parameter", "write a comma after it, or the name in double quotes")
	}
}

// sameOptions maps the first words of options to that of another which sets the same property.
var sameOptions = map[string]string{"STABLE": "IMMUTABLE", "VOLATILE": "IMMUTABLE", "CALLED": "STRICT", "RETURNS": "STRICT",
	"EXTERNAL": "SECURITY", "NOT": "LEAKPROOF"}

// refuseRepeatedOption aborts if the option at the cursor is among the given ones, and otherwise adds it.
func (c routineChange) refuseRepeatedOption(given map[string]bool) {
	word := strings.ToUpper(c.Peek(0).Text)
	option := cmp.Or(sameOptions[word], word)
	if given[option] && option != "SET" && option != "RESET" {
		c.refuseSlip("conflicting or redundant options", "give each option once")
	}
	given[option] = true
}
