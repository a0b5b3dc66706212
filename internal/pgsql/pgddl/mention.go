package pgddl

import (
	"regexp"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/schema"
)

// This file finds the definitions that may depend on an object, by their text. Parsing one costs far more
// than searching it, so each search asks for all the text that it can be sure of.

// mentioning returns the relations whose definitions, or those of their indexes, may contain name.
func (m *migration) mentioning(name string) []*schema.Table { return m.containing(needle(name)) }

// mentioningRelation is like mentioning for the stored name of a relation, and requires further texts.
// A definition always has the schema of a relation outside the main one.
func (m *migration) mentioningRelation(stored string, texts ...string) []*schema.Table {
	texts = append(texts, needle(stored))
	if space, _ := namespace.Split(stored); space != "" {
		texts = slices.Insert(texts, 0, needle(space))
	}
	return m.containing(texts...)
}

// mayReferTo returns the tables that may have a foreign key to a table.
func (m *migration) mayReferTo(stored string) []*schema.Table {
	return m.mentioningRelation(stored, "REFERENCES")
}

// containing returns the relations with a definition that has all of some texts, in any case. Temporary tables
// of other sessions are omitted.
func (m *migration) containing(texts ...string) (found []*schema.Table) {
	patterns := make([]any, len(texts))
	for i, text := range texts {
		patterns[i] = "%" + text + "%"
	}
	condition := "type IN ('table', 'view') AND name IN (SELECT tbl_name FROM sqlite_schema WHERE type <> 'trigger'" +
		strings.Repeat(" AND sql LIKE ?", len(texts)) + ")"

	for _, o := range pgsql.Must(m.schema().Objects(condition, patterns...)) {
		isInternal := namespace.IsReserved(schema.Visible(o.Name)) || altertable.IsCopy(o.Name)
		isForeign := altertable.IsTemporary(o.Name) && prefixOf(o.Name) != m.schema().Temporary
		if !isInternal && !isForeign {
			found = append(found, m.stored(o.Name))
		}
	}
	return found
}

var plainRun = regexp.MustCompile(`\w+`)

// needle returns a text that is in every definition that has a name. Its other characters may be escaped.
func needle(name string) (longest string) {
	for _, run := range plainRun.FindAllString(schema.Visible(name), -1) {
		if len(run) > len(longest) {
			longest = run
		}
	}
	return longest
}
