package pgddl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Renewal names a stored definition that corrections have not reached.
type Renewal struct {
	Object string // with its kind
	SQL    string // the statements that define it again; empty if it must be rewritten
	Reason string // why it must be rewritten
}

// inspection is a session that can only translate.
type inspection struct {
	Session
	env bind.Env
}

func (i inspection) Env() bind.Env                   { return i.env }
func (i inspection) Schema() (*schema.Schema, error) { return i.env.Schema, nil }

// Outdated returns the definitions of a database that would be translated differently if they were new.
func Outdated(env bind.Env) (all []Renewal, err error) {
	defer pgsql.Recover(&err)

	m := &migration{Session: inspection{env: env}}
	for _, o := range pgsql.Must(env.Schema.Objects("type IN ('table', 'view')")) {
		if t := m.stored(o.Name); t != nil && !schema.Internal(o.Name) {
			found, err := m.outdatedIn(t)
			if e, ok := errors.AsType[*pgsql.Error](err); ok {
				found = []Renewal{{Object: describe(t), Reason: strings.TrimSuffix(e.Message+": "+e.Hint, ": ")}}
			} else if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	for _, d := range pgsql.Must(env.Schema.Domains()) {
		all = append(all, m.outdatedDomain(d)...)
	}

	for i, r := range all {
		all[i].SQL = onOneLine(r.SQL)
	}
	return all, nil
}

// onOneLine replaces the space between tokens by single blanks, and escapes the line ends in strings.
func onOneLine(sql string) string {
	escapes := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

	var line strings.Builder
	end := 0
	for t := range syntax.ScanIn(pgsql.PostgreSQL, sql) {
		if t.Pos > end {
			line.WriteByte(' ')
		}
		end = t.End()

		if t.Kind == syntax.String && strings.ContainsAny(t.Text, "\r\n") {
			t.Text = " E" + escapes.Replace(syntax.QuoteText(t.Value()))
		}
		line.WriteString(t.Text)
	}
	return line.String()
}

func (m *migration) outdatedIn(stored *schema.Table) (all []Renewal, err error) {
	defer pgsql.Recover(&err)

	if stored.Source != "" {
		all = m.outdatedView(stored)
	}
	if stored.Slots > 0 {
		t := m.read(stored)
		all = slices.Concat(all, t.outdatedChecks(), t.outdatedColumns(), t.outdatedIndexes())
	}
	return all, nil
}

// outdatedView aborts if a new view with this source would be refused. Queries get a view's corrections unless it
// is pinned, but a change of the view reads its stored SQL. So does every renaming, which fails if that SQL has lost
// its columns.
func (m *migration) outdatedView(t *schema.Table) []Renewal {
	r := m.resolved(t)
	if r.Doubt != "" {
		return []Renewal{{Object: describe(t), Reason: r.Doubt}}
	}

	m.bindQuery(r.Source, true, true)
	if t.Kind != "view" || isCurrent(t, r) ||
		t.Columns != nil && routine.Triggers(t) == nil && !bind.KeepsStoredSQL(m.Env(), t) {
		return nil
	}
	return []Renewal{{Object: describe(t), SQL: "CREATE OR REPLACE VIEW " + namespace.SQL(t.Name) + " AS " + asDefined(t, r)}}
}

func (t *table) outdatedChecks() (all []Renewal) {
	for _, c := range t.Constraints {
		if c.Kind != syntax.Check || t.PartitionOf != "" && t.m.stored(t.PartitionOf).Constraint(c.Name) != nil {
			continue
		}

		if !sameTranslation(c.Expr, t.m.bindStored(correction.Mark(c.Source), t.Table, boolean).sql) {
			all = append(all, Renewal{Object: "check " + c.Name + " of " + describe(t.Table),
				SQL: renewCheck("TABLE", t.Name, c.Name, c.Source, c.NotValid)})
		}
	}
	return all
}

func (m *migration) outdatedDomain(d *schema.Domain) (all []Renewal) {
	t := m.newTable("domain")
	m.declare(t.appendColumn("value"), d.Base)

	for _, c := range d.Checks {
		if t.isCorrected(c.Source) {
			all = append(all, Renewal{Object: "check " + c.Name + " of domain " + namespace.Label(d.Name),
				SQL: renewCheck("DOMAIN", d.Name, c.Name, c.Source, c.NotValid)})
		}
	}
	return all
}

func renewCheck(kind, owner, name, source string, notValid bool) string {
	add := fmt.Sprintf("ADD CONSTRAINT %s CHECK (%s)", syntax.Identifier(name), slip.RepairedSource(correction.Unmark(source)))
	if notValid {
		add += " NOT VALID"
	}

	alter := "ALTER " + kind + " " + namespace.SQL(owner) + " "
	return atomically(alter+"DROP CONSTRAINT "+syntax.Identifier(name), alter+add)
}

func atomically(drop, create string) string { return "BEGIN; " + drop + "; " + create + "; COMMIT" }

func (t *table) outdatedColumns() (all []Renewal) {
	for _, c := range t.old.Columns {
		if c.Generated == "" || t.PartitionOf != "" ||
			sameTranslation(t.old.Clause(c, syntax.Generated).Expr, t.m.bindValue(correction.Mark(c.Generated), t.Table, c.Type)) {
			continue
		}

		typeName := c.Type.String()
		if own := cmp.Or(c.Domain, c.Enum); own != "" {
			typeName = namespace.SQL(own)
		}
		if c.Domain == "" && c.Enum != "" && c.Type.IsArray() {
			typeName += "[]"
		}
		all = append(all, Renewal{Object: "generated column " + c.Name + " of " + describe(t.Table),
			SQL: fmt.Sprintf("ALTER TABLE %s ALTER %s TYPE %s", namespace.SQL(t.Name), syntax.Identifier(c.Name), typeName)})
	}
	return all
}

func (t *table) outdatedIndexes() (all []Renewal) {
	for _, x := range t.indexes {
		name, written := prefixOf(t.Name)+x.name, x.String()
		if x.columns() != nil || t.inheritsIndex(written) {
			continue
		}

		x.Parts = slices.Clone(x.Parts)
		x.markSources()
		renewed := t.renderIndex(x, name)
		if slices.ContainsFunc(t.old.Dependents, func(o schema.Object) bool { return sameTranslation(o.SQL, renewed.SQL) }) {
			continue
		}

		create := "CREATE INDEX "
		if x.unique {
			create = "CREATE UNIQUE INDEX "
		}
		create += syntax.Identifier(x.name) + " ON " + namespace.SQL(t.Name) + " " + written
		all = append(all, Renewal{Object: "index " + namespace.Label(name), SQL: atomically("DROP INDEX "+namespace.SQL(name), create)})
	}
	return all
}

func (t *table) inheritsIndex(definition string) bool {
	return t.PartitionOf != "" &&
		slices.ContainsFunc(t.m.stored(t.PartitionOf).Indexes(), func(x schema.Index) bool { return x.IndexInfo.String() == definition })
}

// sameTranslation compares two translations of one source. It disregards strings, which may have the time zone
// or the database's name of the session that made them.
func sameTranslation(a, b string) bool {
	tokens := func(sql string) []syntax.Token {
		return slices.DeleteFunc(syntax.Tokens(sql), func(t syntax.Token) bool { return t.Is("(") || t.Is(")") })
	}
	return slices.EqualFunc(tokens(a), tokens(b), func(x, y syntax.Token) bool {
		return x.Kind == syntax.String && y.Kind == syntax.String || strings.EqualFold(x.Value(), y.Value())
	})
}
