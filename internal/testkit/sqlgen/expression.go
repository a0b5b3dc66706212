package sqlgen

import (
	"fmt"
	"regexp"
	"strings"
)

// valueType describes the expressions of one type. In a form, {i} stands for any expression of the
// type whose column is i.
type valueType struct {
	name     string
	literals []string
	forms    []string
}

// columns are those of the table sample, one of each type.
var columns = strings.Fields("i n f s c b d t v a j")

func split(list string) []string { return regexp.MustCompile(`;\s+`).Split(list, -1) }

var valueTypes = map[string]valueType{
	"i": {"int", split("0; 1; 2; 3; 7; -1; -4; 12"), split(`{i} + {i}; {i} - {i} * {i}; {i} / nullif({i}, 0);
		{i} % nullif({i}, 0); - {i}; abs({i}); {i} & {i} | {i}; length({s}); position({s} IN {s}); {b}::int; {n}::int;
		{f}::int; {d} - {d}; cardinality({a}); ({a})[{i}]; array_position({a}, {i}); ascii({s});
		extract(dow FROM {d})::int; (SELECT count(*)::int FROM unnest({a}) e WHERE e > {i})`)},
	"n": {"numeric", split("0.5; 1.25; 2.5; -2.5; 10.75; 9.5"), split(`trim_scale({n} + {i}); trim_scale({n} * {n});
		trim_scale(round({n} / nullif({n}, 0), 3)); round({n}); floor({n}); abs({n}); - {n}; {i}::numeric;
		trim_scale(trunc({n}, 1)); extract(month FROM {t}); trim_scale(extract(epoch FROM {v}))`)},
	"f": {"float8", split("0.5; 2; -1.5; 100.25"), split(`{f} + {i}; {f} - {f}; {f} / 4; abs({f}); {i}::float8;
		floor({f}); date_part('day', {t})`)},
	"s": {"text", split(`'a'; 'A'; 'ab'; ''; 'Örjan'; '10'; '9'; ' a b '; 'a%'; 'it''s'; '--'; 'null'`),
		split(`{s} || {s}; {s} || {i}; lower({s}); upper({s}); initcap({s}); trim({s}); left({s}, {i}); right({s}, {i});
		substring({s} FROM {i}); substr({s}, {i}, 2); replace({s}, {s}, {s}); concat({s}, {b}, {n}); reverse({s});
		concat_ws('-', {s}, {d}); split_part({s}, 'a', 2); lpad({s}, 4, {s}); {i}::text; {n}::text; {b}::text;
		{t}::text; {a}::text; {j}::text; {c}::text; {j} ->> 'a'; jsonb_typeof({j}); array_to_string({a}, {s});
		to_char({t}, 'YYYY-MM'); quote_nullable({s}); format('%s/%L', {i}, {s})`)},
	"c": {"citext", split("'A'; 'AB'; 'örjan'; 'b'"), split("upper({s} || '.')::citext")},
	"b": {"boolean", split("TRUE; FALSE"), split(`{b} AND {b}; {b} OR {b} AND {b}; NOT {b}; {b} IS TRUE; {b} IS NOT FALSE;
		{b} IS UNKNOWN; {b} IS DISTINCT FROM TRUE; {x} = {x}; {x} <> {x}; {x} < {x}; {x} >= {x}; {x} IS NULL;
		{x} IS NOT NULL; {x} IS DISTINCT FROM {x}; {x} IS NOT DISTINCT FROM NULL; {x} BETWEEN {x} AND {x};
		{x} IN ({x}, {x}); {x} NOT IN ({x}, {x}); {x} IN (SELECT {x} FROM sample); {x} > ALL (SELECT {x} FROM sample);
		({x}, {i}) IS NULL; ({x}, {i}) IS NOT NULL; ({x}, {i}) IS DISTINCT FROM NULL; ({x}, {i}) < ({x}, {i});
		{i} < {n}; {n} = {f}; {d} <= {t}; {s} = {c}; {s} IN (SELECT c FROM sample); {c} IN (SELECT s FROM sample);
		{i} IN (SELECT n FROM sample); {s} LIKE {s}; {s} NOT ILIKE 'a%'; {s} ~ '^[a-z]+$'; {i} = ANY ({a}::int[]);
		{a} @> {a}; {a} && {a}; {j} @> {j}; {j} ? 'a'; EXISTS (SELECT 1 FROM sample o WHERE o.i = sample.i AND {b})`)},
	"d": {"date", split("'2024-02-29'; '2023-12-31'; '2024-01-01'"), split("{d} + {i} % 400; {t}::date")},
	"t": {"timestamp", split("'2024-02-29 00:00'; '2023-12-31 23:59:59.5'; '2024-03-31 02:30'"), split(`{t} + {v}; {d} - {v};
		{d}::timestamp; date_trunc('month', {t}); {t} AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin'`)},
	"v": {"interval", split("'1 day'; '25 hours'; '1 mon'; '-90 min'"), split("{t} - {t}; {v} + {v}; - {v}; {v} * 2")},
	"a": {"int[]", split("'{}'; '{1}'; '{2,10}'; '{10,NULL,2}'"), split(`ARRAY[{i}, {i}]; {a} || {a}; {a} || {i};
		array_remove({a}, {i}); ({a})[1:2]; ARRAY(SELECT {i} FROM sample ORDER BY id)`)},
	"j": {"jsonb", split(`'{"a": 1}'; '{"a": {"a": null}, "b": "x"}'; '[1, "a"]'; 'null'; '10'; '"a"'`), split(`{j} -> 'a';
		({j} || '[]') -> {i}; {j} || {j}; to_jsonb({x}); jsonb_build_object('a', {x}); jsonb_build_array({x}, {x})`)},
}

// generalForms have the type of their operands {y}.
var generalForms = split(`coalesce({y}, {y}); nullif({y}, {y}); CASE WHEN {b} THEN {y} ELSE {y} END;
	CASE {x} WHEN {x} THEN {y} END; greatest({y}, {y}); least({y}, NULL, {y}); (SELECT {y})`)

// Sample returns a script that creates and fills the table of [Maker.Calculation].
func (m *Maker) Sample() string {
	script := "CREATE EXTENSION citext; CREATE TABLE sample (id int PRIMARY KEY"
	for _, column := range columns {
		script += ", " + column + " " + valueTypes[column].name
	}
	script += "); CREATE INDEX ON sample (s); CREATE INDEX ON sample (n, d);"

	for id := range 6 {
		script += fmt.Sprint("INSERT INTO sample VALUES (", id)
		for _, column := range columns {
			script += ", " + m.literal(column)
		}
		script += ");"
	}
	return script
}

// Calculation returns a query with expressions of random types.
func (m *Maker) Calculation() string {
	form := m.pick("SELECT id, {x}, {b} FROM sample", "SELECT id, {x}, {s} FROM sample", "SELECT id FROM sample WHERE {b}",
		"SELECT id FROM sample ORDER BY {x} DESC, id LIMIT 3", "SELECT count(*), min(id) FROM sample GROUP BY {x}",
		"SELECT id, rank() OVER (ORDER BY {x}) FROM sample")
	return m.fill(form, 1+m.IntN(3))
}

func (m *Maker) literal(column string) string {
	t := valueTypes[column]
	if m.IntN(7) == 0 {
		return "NULL::" + t.name
	}
	return "(" + m.pick(t.literals...) + ")::" + t.name
}

var placeholder = regexp.MustCompile(`\{[a-z]\}`)

// fill replaces the placeholders of a form by expressions. All {x} get the same random type.
func (m *Maker) fill(form string, depth int) string {
	form = strings.ReplaceAll(form, "{x}", "{"+m.pick(columns...)+"}")
	return placeholder.ReplaceAllStringFunc(form, func(p string) string { return m.expression(p[1:2], depth) })
}

func (m *Maker) expression(column string, depth int) string {
	switch choice := m.IntN(10); {
	case depth == 0 && choice < 4:
		return m.literal(column)
	case depth == 0, choice == 0:
		return column
	case choice < 3:
		return m.fill(strings.ReplaceAll(m.pick(generalForms...), "{y}", "{"+column+"}"), depth-1)
	}
	return "(" + m.fill(m.pick(valueTypes[column].forms...), depth-1) + ")"
}
