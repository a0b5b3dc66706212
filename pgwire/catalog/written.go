package catalog

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/portable"
	"trivet/internal/pgsql/slip"
	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// asWritten prints the definitions of a postgresql database, which keeps the clients' texts.
type asWritten struct{ asStored }

// Default formats a constant as PostgreSQL does, because migration tools parse the text.
func (p asWritten) Default(_ *schema.Table, c *schema.Column, typeName string) string {
	return constant(p.schema.Path, repairedDefault(c.Default), c.Type, typeName)
}

// repairedDefault returns a default without the slips that earlier releases have stored, such as a text in double
// quotes.
func repairedDefault(source string) string {
	if tokens := syntax.Tokens(source); len(tokens) == 1 && tokens[0].Kind == syntax.Quoted {
		return syntax.QuoteText(tokens[0].Value())
	}
	return slip.RepairedSource(source)
}

// constant returns an expression that is assigned to a type, in PostgreSQL's form if it is a
// literal, the current time or the next value of a sequence.
func constant(path namespace.Path, sql string, to types.Type, typeName string) string {
	tokens := syntax.Tokens(sql)
	for len(tokens) > 2 && tokens[0].Is("(") && tokens[len(tokens)-1].Is(")") && len(tokens) <= 5 {
		tokens = tokens[1 : len(tokens)-1]
	}
	switch {
	case len(tokens) == 0:
	case len(tokens) == 1 && tokens[0].Kind == syntax.String:
		return stringConstant(tokens[0].Value(), to, typeName)
	case len(tokens) == 2 && tokens[0].Is("B") && to.IsBits():
		return tokens[1].Text + `::"bit"`
	case len(tokens) == 1 && tokens[0].Kind == syntax.Number:
		return numberConstant(tokens[0].Text)
	case len(tokens) == 2 && tokens[0].Is("-") && tokens[1].Kind == syntax.Number:
		return numberConstant("-" + tokens[1].Text)
	case len(tokens) == 1 && (tokens[0].Is("true") || tokens[0].Is("false")):
		return strings.ToLower(tokens[0].Text)
	case len(tokens) == 1 && tokens[0].Kind == syntax.Word:
		return strings.ToUpper(tokens[0].Text)
	case len(tokens) == 3 && tokens[0].Is("now"):
		return "now()"
	case len(tokens) > 3 && tokens[0].Is("nextval") && tokens[2].Kind == syntax.String &&
		(len(tokens) == 4 || len(tokens) == 6 && tokens[3].Is("::")):
		if name := namespace.Parse(tokens[2].Value()); name != "" {
			return schema.Nextval(path.Stored(name))
		}
	}
	return sql
}

func stringConstant(text string, to types.Type, typeName string) string {
	if to.Is(types.Char) {
		typeName = "bpchar"
	} else if to.Is(types.Bit) {
		typeName = `"bit"`
	} else if to.Element().Is(types.Bit) {
		typeName = `"bit"[]`
	}
	if v, err := to.Unsized().Parse(text); err == nil && !to.IsText() && !strings.EqualFold(text, "now") {
		text = to.Unsized().Format(v)
	}
	switch {
	case to.Is(types.Bool):
		return strconv.FormatBool(text == "t")
	case to.Is(types.Int4), to.Is(types.Numeric) && strings.Contains(text, "."):
		return numberConstant(text)
	}
	return syntax.QuoteText(text) + "::" + typeName
}

// numberConstant quotes a number unless it is positive and has the type that its digits suggest.
func numberConstant(text string) string {
	whole, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil && text[0] == '-':
		return "'" + text + "'::numeric"
	case err == nil && (whole > math.MaxInt32 || whole < math.MinInt32):
		return "'" + text + "'::bigint"
	case whole < 0:
		return "'" + text + "'::integer"
	}
	return text
}

func (asWritten) Expression(t *schema.Table, k *schema.Constraint) string {
	if k.Kind == syntax.Generated {
		return portable.Enclosed(slip.WithSearchConfiguration(repaired(k.Owner.Generated)))
	}
	return portable.Enclosed(cmp.Or(amongStrings(t, k.Source), repaired(k.Source)))
}

// repaired returns a source without its mark, and without the slips that earlier releases have stored.
func repaired(source string) string { return slip.RepairedSource(correction.Unmark(source)) }

// amongStrings returns PostgreSQL's form of column IN ('a', 'b') for a text or varchar column, and otherwise "".
// ORMs recognise their enums by it.
func amongStrings(t *schema.Table, source string) string {
	tree, err := syntax.ParsePostgreSQL("SELECT " + source)
	if err != nil {
		return ""
	}

	in, ok := sqltree.Unparenthesized(tree.Root.(*syntax.Query).Terms[0].(*syntax.Select).Items[0].X).(*syntax.Among)
	if !ok || !tree.Tokens[in.X.Extent().To].Is("IN") {
		return ""
	}
	name, ok := in.X.(*syntax.Name)
	if !ok {
		return ""
	}

	var labels []string
	for _, item := range in.List {
		label, ok := item.(*syntax.Literal)
		if !ok || label.Kind != syntax.String {
			return ""
		}
		labels = append(labels, syntax.QuoteText(label.Value()))
	}
	return equalsAny(t.Column(name.Name), labels)
}

func equalsAny(c *schema.Column, labels []string) string {
	if c == nil || c.Enum+c.Domain != "" || !c.Type.Is(types.Text, types.Varchar) {
		return ""
	}

	column := syntax.Identifier(c.Name)
	array := "ARRAY[" + strings.Join(labels, "::text, ") + "::text]"
	if c.Type.Is(types.Varchar) {
		column = "(" + column + ")::text"
		array = "(ARRAY[" + strings.Join(labels, "::character varying, ") + "::character varying])::text[]"
	}

	if len(labels) == 1 {
		return column + " = " + labels[0] + "::text"
	}
	return column + " = ANY (" + array + ")"
}

func (p asWritten) Index(t *schema.Table, x schema.Index) (keys []string, definition string) {
	if x.Parts == nil { // of the primary key
		return p.asStored.Index(t, x)
	}

	x.Parts = slices.Clone(x.Parts)
	for i := range x.Parts {
		x.Parts[i].Expr = slip.WithSearchConfiguration(repaired(x.Parts[i].Expr))
		keys = append(keys, x.Parts[i].String())
	}
	if x.Predicate != "" {
		x.Predicate = portable.Enclosed(repaired(x.Predicate))
	}
	return keys, x.IndexInfo.String()
}

func (p asWritten) View(t *schema.Table) (string, error) { return pgddl.ViewSource(p.schema, t), nil }
