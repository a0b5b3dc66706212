package sql

import (
	"cmp"
	"strings"
	"unicode"
)

// onlyTable returns the table whose keys apply to the result, or nil.
func (e *execution) onlyTable() *table {
	if e.schema == nil {
		return nil
	}
	return cmp.Or(e.source(), e.schema.table(e.firstSQL))
}

// captioned returns the table that a foreign key refers to, if the grid shows captions from it, or else nil.
func (e *execution) captioned(c *column) *table {
	if c == nil || c.ToColumn == "" {
		return nil
	}

	to := e.schema.named(c.ToTable)
	if to == nil || to.caption() == nil || strings.EqualFold(to.caption().Name, c.ToColumn) {
		return nil
	}
	return to
}

// shows returns the condition that a column shows a substring, in its value or in the caption of its key.
func (e *execution) shows(label, part string, values parameters) string {
	from := e.onlyTable()
	if from == nil || e.captioned(from.column(label)) == nil {
		return e.contains(label, part, values)
	}

	key := from.column(label)
	to := e.captioned(key)
	column, _ := e.operand(label)
	shown := "concat(" + quoteName(to.caption().Name) + ", ' ', " + quoteName(key.ToColumn) + ")"
	return "(" + e.contains(label, part, values) + " OR " + column + " IN (SELECT " + quoteName(key.ToColumn) +
		" FROM " + tableSQL(to.Name) + " WHERE " + hasSubstring(shown, part, e.postgreSQL, values) + "))"
}

// hasSubstring returns the condition that an expression has a substring, in any case.
func hasSubstring(sql, part string, typed bool, values parameters) string {
	if typed {
		return sql + "::text ILIKE " + values.bind("%"+escapeLike(part)+"%") + ` ESCAPE '\'`
	}
	return sql + " GLOB " + values.bind("*"+inAnyCase(part)+"*") // SQLite's LIKE folds only ASCII
}

// inAnyCase returns a GLOB pattern that matches a text in any case.
func inAnyCase(text string) string {
	var pattern strings.Builder
	for _, r := range text {
		forms := string(r)
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			forms += string(other)
		}

		if forms != string(r) || strings.ContainsRune("*?[", r) {
			forms = "[" + forms + "]"
		}
		pattern.WriteString(forms)
	}
	return pattern.String()
}
