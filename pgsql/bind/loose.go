package bind

import (
	"cmp"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file has the steps that loose typing leaves to SQLite, and its use of package pgfunc.

func (looseTyping) complete(v value) value                        { return v }
func (looseTyping) withCollation(sql string, _ types.Type) string { return sql }
func (looseTyping) element(sql string, _ types.Type) string       { return sql }
func (looseTyping) functionName(written string) string            { return written }
func (looseTyping) reject(syntax.Node, error)                     {}
func (looseTyping) checkFunction(invocation)                      {}
func (looseTyping) makeEditable(*syntax.Subquery, []column)       {}
func (looseTyping) describe(*Plan)                                {}

func (looseTyping) packRow(v value, _ types.Type, _ pgfunc.Context) value { return v }

func (looseTyping) convertsEachRow(*syntax.Subquery) bool { return true }
func (looseTyping) storedZone() string                    { return pgfunc.UTC }
func (looseTyping) constantType(string) types.Type        { return text }

// borrowed lists the functions and operators that loose typing takes from package pgfunc.
var borrowed = syntax.NewKeywords(`to_date to_number sha224 sha256 sha384 sha512 digest hmac
	gen_random_bytes uuid_generate_v1 uuid_generate_v1mc uuid_generate_v3 uuid_generate_v5 uuid_nil
	uuid_ns_dns uuid_ns_url uuid_ns_oid uuid_ns_x500 convert_from convert_to get_byte set_byte to_hex
	overlay bit_length quote_nullable normalize unaccent regexp_match regexp_split_to_array
	regexp_count regexp_substr regexp_instr cbrt gcd lcm div width_bucket num_nulls num_nonnulls
	date_bin isfinite justify_days justify_hours justify_interval make_timestamp make_timestamptz
	make_interval array_prepend array_ndims array_dims array_fill trim_array jsonb_strip_nulls
	json_strip_nulls jsonb_extract_path jsonb_extract_path_text json_extract_path
	json_extract_path_text jsonb_exists jsonb_exists_any jsonb_exists_all
	hashtextextended levenshtein similarity ~<~ ~<=~ ~>~ ~>=~ ^@ #- SIMILAR`)

// usesFunction reports whether to look for a function in package pgfunc. Loose typing does so only for the
// names and forms that it lacks itself.
func (b looseTyping) usesFunction(c invocation) bool {
	x := c.arg(0)
	switch {
	case borrowed.Has(c.name):
		return true
	case c.name == "to_timestamp":
		return len(c.args) == 2
	case c.name == "to_char":
		return x.IsNumber() || x.Is(types.Interval)
	case !b.parsedAsPostgreSQL():
		return false
	}

	isCastToText := types.Named(c.name).IsText() && !x.IsReference()
	return c.name == "hashtext" || isCastToText
}

func (looseTyping) usesSetFunction(name string) bool { return !setFunctions.Has(name) }

// usesClockWord reports whether a bare name is translated by package pgfunc, instead of being left
// to SQLite.
func (b looseTyping) usesClockWord(name string) bool {
	return b.parsedAsPostgreSQL() && name == "current_timestamp"
}

// argument gives an open argument the type of its parameter in package pgfunc, or text if that has none.
func (b looseTyping) argument(v value, p pgfunc.Param) value {
	return b.coerce(v, types.Of(cmp.Or(p.Type.OID, types.Text)))
}

// resultOf replaces n by sql, which calls an overload of package pgfunc, and converts the result to its
// loose stored form.
func (b looseTyping) resultOf(n syntax.Node, m pgfunc.Match, sql string) value {
	t := types.Of(m.Result(0).Type.OID)
	if t.Is(types.Numeric) { // it is stored as a number
		sql = "CAST(" + sql + " AS NUMERIC)"
	}
	return b.replaceTyped(n, sql, t)
}

// recordColumn returns c with the SQL that collects its values from an array of JSON objects. A numeric is
// read as a float, since loose typing stores it as a number.
func (b looseTyping) recordColumn(objects string, c column) column {
	stored := c.Type
	if stored.Is(types.Numeric) {
		stored = float
	}

	c.sql = pgfunc.FieldSQL(objects, literal(c.name), stored, b.zoneSQL())
	c.Type = types.Modified(c.OID, c.Modifier())
	return c
}
