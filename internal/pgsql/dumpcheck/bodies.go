package dumpcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

// definition is an accepted CREATE statement.
type definition struct {
	line int
	text string
}

// CheckBodies binds the statements of all functions in the database that the dump was loaded into. It
// binds a trigger's function once for each of its tables.
func (r *Report) CheckBodies(c plpgsql.Compiler) (err error) {
	defer pgsql.Recover(&err)
	s := c.Env.Schema

	fired := map[*routine.Routine]bool{}
	for _, o := range pgsql.Must(s.Objects("type IN ('table', 'view')")) {
		table := pgsql.Must(s.Table(o.Name))
		for _, g := range routine.Triggers(table) {
			f := g.Routine(s)
			maps.Copy(fired, routine.Of(s).Reached(f))
			c.Report = r.reporter(f, " on "+o.Name)
			reportError(c, c.Beside(o.Name).Trigger(table, g))
		}
	}

	for _, f := range routine.Of(s).All() {
		c.Report = r.reporter(f, "")
		c.InTrigger = fired[f]
		reportError(c, c.Beside(f.Name).Routine(f))
		if f.Returns == routine.TriggerRow && !fired[f] {
			c.Report(plpgsql.Finding{Unchecked: true, Err: &pgsql.Error{Message: "no trigger gives it a table"}})
		}
	}

	byLine := func(a, b Refusal) int { return a.Line - b.Line }
	slices.SortStableFunc(r.Failing, byLine)
	slices.SortStableFunc(r.Unchecked, byLine)
	return nil
}

// reportError reports the error that has ended a compilation, if there is one.
func reportError(c plpgsql.Compiler, err error) {
	if err != nil {
		e := describe(database.Translated(err))
		c.Report(plpgsql.Finding{Err: &pgsql.Error{State: e.State, Message: e.Message, Hint: e.Hint}})
	}
}

// reporter returns a function that records the findings about a routine. place follows its name.
func (r *Report) reporter(f *routine.Routine, place string) func(plpgsql.Finding) {
	return func(found plpgsql.Finding) {
		entry := Refusal{Line: r.lineOf(f, found.Offset), Statement: namespace.Labels(f.Kind() + " " + f.Key() + place),
			State: found.Err.State, Message: namespace.Labels(found.Err.Message)}

		list := &r.Unchecked
		if !found.Unchecked {
			entry.Hint = cmp.Or(r.dependency(entry.Message), found.Err.Hint,
				"change this statement, unless the application never reaches it")
			list = &r.Failing
		}
		if !slices.Contains(*list, entry) {
			*list = append(*list, entry)
		}
	}
}

// lineOf returns the line of the file that has a position of a routine's body, or else the line of its
// definition. It returns 0 if no statement of the file defines the routine by this name.
func (r *Report) lineOf(f *routine.Routine, offset int) (line int) {
	for _, d := range slices.Backward(r.definitions[strings.ToLower(namespace.Bare(f.Name))]) {
		at := max(strings.Index(d.text, f.Body), strings.Index(d.text, syntax.QuoteText(f.Body)))
		if at >= 0 {
			return d.line + strings.Count(d.text[:at]+f.Body[:min(offset, len(f.Body))], "\n")
		}
		line = cmp.Or(line, d.line)
	}
	return line
}

// noteDefinition remembers an accepted statement if it creates an object.
func (r *Report) noteDefinition(line int, statement string) {
	found := createdName.FindStringSubmatch(fmt.Sprintf("%.200s", statement))
	if found == nil {
		return
	}

	if r.definitions == nil {
		r.definitions = map[string][]definition{}
	}
	name := strings.ToLower(found[1])
	r.definitions[name] = append(r.definitions[name], definition{line, statement})
}
