// Package unchecked handles the constraints that a stored row of a postgresql database may fail. An import
// creates its tables with those constraints suspended, and resumes them after the rows.
package unchecked

import (
	"encoding/hex"
	"fmt"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// ResumeSQL makes an untranslated session resume all suspended constraints. It fails in an earlier release.
const ResumeSQL = "SELECT pg_fail('0A000', 'this node cannot restore constraints that rows may fail: upgrade it')"

// MayFail reports whether a constraint is NOT VALID, or is a check that depends on more than its row.
func MayFail(c *schema.Constraint) bool {
	if c.Kind != syntax.Check {
		return c.NotValid && c.Kind == syntax.ForeignKey
	}

	var last syntax.Token
	for t := range syntax.Scan(c.Expr) {
		name, isOurs := strings.CutPrefix(last.Text, builtin.Prefix)
		if t.Is("(") && isOurs && builtin.All[name].Body == nil && name != "fail" {
			return true
		}
		last = t
	}
	return c.NotValid
}

// Mark begins the comment that keeps a suspended constraint, in hexadecimal.
const Mark = "/*trivet:suspended "

var suspended = lazyregexp.New(`CHECK \(1 /\*trivet:suspended ([0-9a-f]+)\*/\)`)

// Suspend returns a CREATE TABLE in which each constraint that may fail is a check that cannot.
func Suspend(create string) (result string) {
	result = create
	defer pgsql.Recover(new(error)) // a statement that would grow too large stays as it is

	o := schema.Object{Kind: "table", SQL: create}
	tree, d := o.Definition()
	if d == nil || d.Table == nil {
		return create
	}

	tree.Noise = nil
	w := syntax.NewWriter(tree)
	for _, c := range (&schema.Schema{Dialect: pgsql.PostgreSQL}).Describe(o).Constraints {
		if MayFail(c) {
			w.Replace(c.Span, fmt.Sprintf("CHECK (1 %s%x*/)", Mark, c.SQL))
		}
	}
	return w.String()
}

// Resume reverses [Suspend]. ok is false if that has not made the statement, so that a forged comment can add
// nothing but such constraints.
func Resume(create string) (original string, ok bool) {
	original = suspended.ReplaceAllStringFunc(create, func(check string) string {
		clause, _ := hex.DecodeString(suspended.FindStringSubmatch(check)[1]) // the comparison finds an error
		return string(clause)
	})
	return original, Suspend(original) == create
}
