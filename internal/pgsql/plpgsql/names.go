package plpgsql

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
)

// CheckNames looks up what PostgreSQL looks up when it creates a routine: the tables and columns of
// a body in SQL, and the tables of %ROWTYPE. r must have passed [Check]. An error that may only be
// a limit of the binder is left to the call.
func CheckNames(r *routine.Routine, env bind.Env) (err error) {
	defer pgsql.Recover(&err)
	if r.SearchPath != nil && !r.Inline {
		env.Schema = env.Schema.OnPath(syntax.Identifiers(r.SearchPath), env.Constants["current_user"])
	}
	p := parse(r)
	f := New(idleHost{env: env}).enter(p.program)
	for _, d := range p.declarations {
		if strings.HasSuffix(strings.ToLower(d.typeName), "rowtype") {
			requireNames(func() { f.declare(d) })
		}
	}
	for _, q := range p.defaults {
		if q != nil {
			requireNames(func() { f.translate(q, env, nil) }, "42883")
		}
	}
	if r.Language != "sql" {
		return nil
	}
	for _, d := range f.params {
		f.declare(d)
	}

	var further []string
	if r.Inline { // it cannot call itself
		further = []string{"42883"}
	}

	var last *plan
	for _, q := range p.queries {
		last = nil
		requireNames(func() { last = f.translate(q, env, nil) }, further...)
	}
	if last != nil && len(last.fields) > 1 && r.Returns != routine.Void && !f.resultType().IsRow() {
		fail("42P13", "return type mismatch in function declared to return %s: "+
			"the final statement must return exactly one column", r.Returns)
	}
	return nil
}

// idleHost is the host of a routine that is translated but not run.
type idleHost struct {
	Host
	env bind.Env
}

// Env implements [Host].
func (h idleHost) Env() (bind.Env, error) { return h.env, nil }

// Reserve implements [Host].
func (idleHost) Reserve(int64) error { return nil }

// missing matches the errors that PostgreSQL gives too, unless the name is that of a system column.
var missing = regexp.MustCompile(`^(?:relation|column) "(.*)" does not exist$`)

var systemColumns = syntax.NewKeywords("ctid tableoid xmin xmax cmin cmax")

// certainStates are those of errors that PostgreSQL gives too: for the syntax, a literal, a parameter, a type, a schema.
var certainStates = syntax.NewKeywords("42601 22P02 42P02 42704 3F000")

// requireNames calls resolve, and ignores its error unless PostgreSQL is certain to give it too, or it has one of
// the further states.
func requireNames(resolve func(), states ...string) {
	err := func() (err error) {
		defer pgsql.Recover(&err)
		resolve()
		return nil
	}()

	e, ok := errors.AsType[*pgsql.Error](err)
	if !ok {
		pgsql.Abort(err)
		return
	}

	name := missing.FindStringSubmatch(e.Message)
	isMissing := name != nil && !systemColumns.Has(name[1]) || strings.HasPrefix(e.Message, "missing FROM-clause entry")
	if isMissing || slip.Is(e) || certainStates.Has(e.State) || slices.Contains(states, e.State) {
		pgsql.Abort(unplaced(e))
	}
}
