package pgwire

import (
	"fmt"
	"runtime/debug"
	"strings"

	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file refuses what PostgreSQL refuses outside the grammar of queries. See [syntax.Slip].

// refuseSlip returns the error for a slip in a postgresql database, and nil in others.
func (s *session) refuseSlip(state, problem, cure string) error {
	if s.lexicalDialect() != pgsql.PostgreSQL {
		return nil
	}
	return slip.Error(state, problem, cure)
}

// checkArguments refuses values for which a statement has no parameter, as when its WHERE was forgotten.
func (s *session) checkArguments(state string, given, wanted int) error {
	if given <= wanted {
		return nil
	}
	return s.refuseSlip(state, fmt.Sprintf("the statement has %d parameters, but %d values were sent", wanted, given),
		"add the missing parameters to the statement, or omit their values")
}

// namedVerbs begin the commands that go on with a name, and otherwise are read leniently.
var namedVerbs = syntax.NewKeywords("SET RESET SHOW")

// settingPhrases begin those forms of such commands that have a grammar of their own.
var settingPhrases = syntax.NewKeywords("AUTHORIZATION CATALOG CHARACTERISTICS CONSTRAINTS NAMES ROLE SCHEMA TIME TRANSACTION XML")

// checkSetting refuses a SET, RESET or SHOW that PostgreSQL refuses.
func (s *session) checkSetting(stmt *statement) error {
	if !namedVerbs.Has(stmt.Verb) || stmt.allowsSlips {
		return nil
	}

	c := &syntax.Cursor{Tokens: stmt.Tokens(), At: 1}
	for !c.Peek(1).Is(".") && c.AcceptAny("LOCAL", "SESSION") {
	}

	switch {
	case c.Sees("NAMES") && (c.Peek(1).Kind == syntax.Word || c.Peek(1).Kind == syntax.Quoted) && !c.Peek(1).Is("DEFAULT"):
		return s.refuseSlip("42601", "SET NAMES takes a text", "write the encoding in quotes")
	case c.Sees("TIME", "ZONE", "-") && c.Peek(3).Kind != syntax.Number:
		return s.refuseSlip("42601", "only a number can follow the sign of a time zone", "omit the quotes")
	case settingPhrases.Has(c.Peek(0).Text) && !c.Peek(1).Is("."):
		return nil
	}

	switch isNamed := acceptList(c, ".", acceptName); {
	case stmt.Verb != "SET" && !(isNamed && c.Done()):
		return s.refuseSlip("42601", stmt.Verb+" takes the name of a setting, or ALL", "write one name, without quotes")
	case stmt.Verb == "SET" && !(isNamed && acceptAssignment(c) && c.Done()):
		return s.refuseSlip("42601", "this SET has no name and value", "write SET name = 'value', with commas between several values")
	}
	return nil
}

func acceptAssignment(c *syntax.Cursor) bool {
	return c.Accept("FROM", "CURRENT") || c.AcceptAny("=", "TO") && acceptList(c, ",", acceptValue)
}

func acceptList(c *syntax.Cursor, separator string, item func(*syntax.Cursor) bool) bool {
	for item(c) {
		if !c.Accept(separator) {
			return true
		}
	}
	return false
}

func acceptName(c *syntax.Cursor) bool {
	c.At++
	return c.Peek(-1).Kind == syntax.Word || c.Peek(-1).Kind == syntax.Quoted
}

func acceptValue(c *syntax.Cursor) bool {
	c.AcceptAny("-", "+")
	return acceptName(c) || c.Peek(-1).Kind == syntax.String || isNumber(c.Peek(-1))
}

// isNumber reports whether a token is a number without a unit, unlike 20s.
func isNumber(t syntax.Token) bool {
	return t.Kind == syntax.Number && strings.ContainsAny(t.Text[len(t.Text)-1:], ".0123456789")
}

// contain turns a panic of the translator into an error of its statement, so that the connection survives. It must
// be deferred, by a function that holds no lock.
func (s *session) contain(err *error) {
	if p := recover(); p != nil {
		s.log.Error("a statement cannot be translated", "panic", p, "stack", string(debug.Stack()))
		*err = &pgsql.Error{State: "XX000", Message: fmt.Sprint("internal error while the statement was translated: ", p),
			Hint: "check the statement for a missing part, or write it in another way; the node's log has details for a bug report"}
	}
}
