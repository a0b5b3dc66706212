package sql

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/pgsql/types"
	"trivet/storage"
)

// The kinds of controls. The first four are types of HTML's input element.
const (
	asText     = "text"
	asDate     = "date"
	asTime     = "time"
	asDateTime = "datetime-local"
	asChoice   = "choice"
	asLines    = "lines"
	asJSON     = "json"
	asArray    = "array" // one element on each line
)

// Prefixes of a control's name, for the fields that go with it.
const (
	kindPrefix  = "as."
	shownPrefix = "shown."
	nullPrefix  = "null."
)

// suggestedKeys is how many referenced rows the control of a foreign key offers.
const suggestedKeys = 100

// input is the control for one value of a column.
type input struct {
	column
	Field, Kind string // the name in the form, and the kind of control
	Value, Hint string
	Choices     []field // with the caption as Name; only suggestions unless Kind is asChoice
	Shown       *string // the value that the form began with, if that is kept exact while it is unchanged
	Zone        string  // of a time
	Required    bool
	Null        bool    // the check box for NULL is ticked
	Focus       string  // the place of the cell that is being edited
	Readings    []field // of an ambiguous number, with the caption as Name
	Answer      string  // the chosen one
}

// Area reports whether the control is a textarea.
func (in input) Area() bool { return in.Kind == asLines || in.Kind == asJSON || in.Kind == asArray }

// Zoned reports whether the control shows a time in Zone.
func (in input) Zoned() bool {
	return in.Kind == asDateTime && (strings.HasSuffix(in.Type, "with time zone") || strings.EqualFold(in.Type, "timestamptz"))
}

// OffersNull reports whether a new row needs a check box for NULL, because an empty field means the default.
func (in input) OffersNull() bool { return !in.NotNull && in.Key == 0 && in.Default != "" }

// List returns the id of the suggestions.
func (in input) List() string { return "keys-" + url.QueryEscape(in.Field) }

// isEdited reports whether a control of a form has another value than it began with.
func isEdited(form url.Values, name string) bool {
	kind := form.Get(kindPrefix + name)
	return form.Has(nullPrefix+name) ||
		form.Has(name) && decodeInput(kind, form.Get(name)) != decodeInput(kind, form.Get(shownPrefix+name))
}

// resume takes over what an unstored form had in the control.
func (in *input) resume(form url.Values, decimalMark string) {
	in.Null = form.Has(nullPrefix + in.Field)
	in.Kind = cmp.Or(form.Get(kindPrefix+in.Field), in.Kind)
	in.Value = form.Get(in.Field)
	in.askNumber(form.Get(readPrefix+in.Field), decimalMark)
}

// input returns the control that suits a column's type. A value that it could not hold gets a text field.
func (e *execution) input(ctx context.Context, name string, c column, v storage.SQLValue) input {
	in := input{column: c, Field: name, Kind: asText, Value: plainText(v), Zone: e.ZoneName()}
	if strings.ContainsAny(in.Value, "\r\n") || len(in.Value) > cellText {
		in.Kind = asLines
	}

	choices := e.choices(c)
	if choices != nil && (v == nil || slices.ContainsFunc(choices, func(f field) bool { return f.Value == in.Value })) {
		in.Kind = asChoice
		in.Choices = choices
	} else if kind, text, fits := e.typedControl(c, in.Value); kind != "" && v == nil {
		in.Kind = kind
	} else if fits {
		in.Kind = kind
		in.Value = text
	} else if c.ToColumn != "" {
		in.Choices = e.suggestKeys(ctx, c)
	}
	return in
}

// choices returns all values of a boolean or an enum, or nil.
func (e *execution) choices(c column) []field {
	switch {
	case !strings.EqualFold(c.Type, "boolean") && !strings.EqualFold(c.Type, "bool"):
		return e.schema.enums[c.Type]
	case e.isTyped(c.Name):
		return []field{{"true", "true"}, {"false", "false"}}
	}
	return []field{{"true", "1"}, {"false", "0"}}
}

// secondsSuffix matches what a picker of times cannot show.
var secondsSuffix = regexp.MustCompile(`(\.\d+)?([+-]\d\d:\d\d)?$`)

// typedControl returns the kind of control for a type, or "". If fits is true, text is the value in it.
func (e *execution) typedControl(c column, value string) (kind, text string, fits bool) {
	switch declared := strings.ToLower(c.Type); {
	case e.postgreSQL && strings.HasSuffix(declared, "[]"):
		text, fits = arrayLines(value)
		return asArray, text, fits
	case e.postgreSQL && declared == "jsonb": // its white space is not stored
		var indented bytes.Buffer
		if json.Indent(&indented, []byte(value), "", "  ") == nil && indented.Len() <= moreText {
			value = indented.String()
		}
		return asJSON, value, true
	case declared == "json", declared == "jsonb":
		return asJSON, value, json.Valid([]byte(value))
	case declared == "date":
		return asDate, value, hasLayout(value, time.DateOnly)
	case declared == "time", declared == "time without time zone":
		return asTime, value, hasLayout(value, time.TimeOnly)
	case declared == "datetime", strings.HasPrefix(declared, "timestamp"):
		if e.isTyped(c.Name) {
			value = strings.Replace(secondsSuffix.ReplaceAllString(value, ""), "T", " ", 1)
		}
		return asDateTime, strings.Replace(value, " ", "T", 1), hasLayout(value, time.DateTime)
	}
	return "", "", false
}

func hasLayout(text, layout string) bool {
	t, err := time.Parse(layout, text)
	return err == nil && t.Format(layout) == text
}

// arrayLines returns the elements of an array on a line each, and reports whether that loses nothing.
func arrayLines(literal string) (string, bool) {
	elements, err := types.Elements(literal)
	var lines []string
	for _, element := range elements {
		line := text(element)
		if line == "" || strings.ContainsAny(line, "{\r\n") {
			return "", false
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n"), err == nil
}

var escapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace

// arrayLiteral reverses [arrayLines]. It returns a literal unchanged.
func arrayLiteral(lines string) string {
	if strings.HasPrefix(lines, "{") {
		return lines
	}

	var elements []string
	for line := range strings.SplitSeq(lines, "\n") {
		if line != "" {
			elements = append(elements, `"`+escapeElement(line)+`"`)
		}
	}
	return "{" + strings.Join(elements, ",") + "}"
}

// decodeInput converts the text of a control to that of an SQL value.
func decodeInput(kind, text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n") // browsers send CRLF
	switch kind {
	case asArray:
		return arrayLiteral(text)
	case asTime, asDateTime:
		if strings.Count(text, ":") == 1 { // browsers omit zero seconds
			text += ":00"
		}
		return strings.Replace(text, "T", " ", 1)
	}
	return text
}

// suggestKeys returns some of the rows that a foreign key can refer to.
func (e *execution) suggestKeys(ctx context.Context, c column) (rows []field) {
	to := e.schema.named(c.ToTable)
	if to == nil || to.caption() == nil {
		return nil
	}

	sql := fmt.Sprintf("SELECT %s, %s FROM %s ORDER BY 1 LIMIT %d",
		quoteName(c.ToColumn), quoteName(to.caption().Name), tableSQL(to.Name), suggestedKeys)

	// After an error, the key can still be typed.
	_ = forEachRow(ctx, e.session, sql, func(row []storage.SQLValue) {
		if editable(row[0]) {
			rows = append(rows, field{textutil.Abbreviate(text(row[1]), nameText), plainText(row[0])})
		}
	})
	return rows
}
