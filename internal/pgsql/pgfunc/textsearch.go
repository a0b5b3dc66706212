package pgfunc

import (
	"encoding/json"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/textsearch"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// defaultConfig is the SQL of default_text_search_config, which cannot be changed.
const defaultConfig = "'english'"

func searches() []entry {
	all := slices.Concat(vectors, queries, []entry{
		inline("get_current_ts_config() regconfig", defaultConfig),
		define("@@ @@@(tsvector, tsquery) bool", func(a Args) any {
			q := a.query(1)
			return textsearch.Relevant(a.text(0), q).Matches(q)
		}),
		inline("@@ @@@(tsquery, tsvector) bool", "pg_atat_tsvector_tsquery($2, $1)"),
		inline("@@(text, tsquery) bool", "pg_atat_tsvector_tsquery("+vectorOf("$1")+", $2)"),
		inline("@@(text, text) bool", "pg_atat_tsvector_tsquery("+vectorOf("$1")+
			", pg_plainto_tsquery_regconfig_text("+defaultConfig+", $2))"),
		define("ts_headline(regconfig, text, tsquery, text='') text", func(a Args) any {
			return a.config(0).Headline(a.text(1), a.query(2), a.text(3))
		}).needs(func(a Args) int {
			return 256*min(len(a.text(1)), textsearch.MaxHeadline) + textsearch.MaxHeadline
		}),
		inline("ts_headline(text, tsquery, text='') text",
			"pg_ts_headline_regconfig_text_tsquery_text("+defaultConfig+", $1, $2, $3)"),
	}, ranking("ts_rank", textsearch.Vector.Rank), ranking("ts_rank_cd", textsearch.Vector.CoverRank))
	for i, e := range all {
		if e.body.Call != nil && e.body.Extra == nil {
			all[i] = e.needs(parsedSize)
		}
	}
	return all
}

func vectorOf(sql string) string {
	return "pg_to_tsvector_regconfig_text(" + defaultConfig + ", " + sql + ")"
}

// parsedSize returns the memory for the lexemes of a call's arguments.
func parsedSize(a Args) (bytes int) {
	for i := range a {
		bytes += textsearch.Memory(len(a.text(i)))
	}
	return bytes
}

var vectors = slices.Concat(
	configured("to_tsvector", "text", "tsvector", func(c *textsearch.Config, text string) string {
		return c.Vector(text).String()
	}),
	configured("to_tsvector", "json", "tsvector", documentVector),
	configured("to_tsvector", "jsonb", "tsvector", documentVector),
	[]entry{
		define("|| tsvector_concat(tsvector, tsvector) tsvector", func(a Args) any {
			return a.vector(0).Concat(a.vector(1)).String()
		}),
		define(`setweight(tsvector, text) tsvector`, func(a Args) any {
			return a.vector(0).SetWeight(a.text(1), func(string) bool { return true }).String()
		}),
		define(`setweight(tsvector, text, text[]) tsvector`, func(a Args) any {
			return a.vector(0).SetWeight(a.text(1), a.among(2)).String()
		}),
		define("strip(tsvector) tsvector", func(a Args) any {
			return textsearch.FromLexemes(a.vector(0).Lexemes()).String()
		}),
		define("length(tsvector) int4", func(a Args) any { return len(a.vector(0)) }),
		define("tsvector_to_array(tsvector) text[]", func(a Args) any {
			return a.vector(0).Lexemes()
		}),
		define("array_to_tsvector(text[]) tsvector", func(a Args) any {
			return textsearch.FromLexemes(a.lexemes(0)).String()
		}),
		define("ts_filter(tsvector, text[]) tsvector", func(a Args) any {
			return a.vector(0).Filter(a.lexemes(1)).String()
		}),
		inline("ts_delete(tsvector, text) tsvector",
			"pg_ts_delete_tsvector_texts($1, nullif(json_array($2), '[null]'))"),
		define("ts_delete(tsvector, text[]) tsvector", func(a Args) any {
			listed := a.among(1)
			return slices.DeleteFunc(a.vector(0), func(e textsearch.Entry) bool {
				return listed(e.Lexeme)
			}).String()
		}),
	})

var queries = slices.Concat(
	configured("to_tsquery", "text", "tsquery", func(c *textsearch.Config, text string) string {
		return c.Query(text).String()
	}),
	configured("plainto_tsquery", "text", "tsquery", func(c *textsearch.Config, text string) string {
		return c.Words(text, textsearch.And).String()
	}),
	configured("phraseto_tsquery", "text", "tsquery", func(c *textsearch.Config, text string) string {
		return c.Words(text, textsearch.Phrase).String()
	}),
	configured("websearch_to_tsquery", "text", "tsquery",
		func(c *textsearch.Config, text string) string {
			return c.WebQuery(text).String()
		}),
	[]entry{
		define("&& tsquery_and(tsquery, tsquery) tsquery", combined(textsearch.And)),
		define("|| tsquery_or(tsquery, tsquery) tsquery", combined(textsearch.Or)),
		define("tsquery_phrase(tsquery, tsquery, int4=1) tsquery", func(a Args) any {
			return textsearch.Combine(textsearch.Phrase, a.query(0), a.query(1), a.int(2)).String()
		}),
		inline("<->(tsquery, tsquery) tsquery", "pg_tsquery_phrase_tsquery_tsquery_int4($1, $2, 1)"),
		define("tsquery_not !!(tsquery) tsquery", func(a Args) any {
			return textsearch.Combine(textsearch.Not, nil, a.query(0), 0).String()
		}),
		define("@>(tsquery, tsquery) bool", func(a Args) any {
			return a.query(0).Contains(a.query(1))
		}),
		inline("<@(tsquery, tsquery) bool", "pg_atgt_tsquery_tsquery($2, $1)"),
		define("numnode(tsquery) int4", func(a Args) any { return a.query(0).Nodes() }),
	})

// configured returns the entries of a function whose first argument, a configuration, is optional.
func configured(name, param, result string, call func(*textsearch.Config, string) string) []entry {
	return []entry{
		define(name+"(regconfig, "+param+") "+result, func(a Args) any {
			return call(a.config(0), a.text(1))
		}),
		inline(name+"("+param+") "+result, "pg_"+name+"_regconfig_"+param+"("+defaultConfig+", $1)"),
	}
}

func combined(op textsearch.Operator) func(Args) any {
	return func(a Args) any { return textsearch.Combine(op, a.query(0), a.query(1), 0).String() }
}

// ranking returns the entries of a function whose first argument, the weights, is optional.
func ranking(
	name string, rank func(textsearch.Vector, *textsearch.Query, textsearch.Weights, int) float32,
) []entry {
	weighted := func(w textsearch.Weights, a Args) any {
		q := a.query(1)
		if a.int(2) == 0 { // the other lexemes do not count, unless there are none
			if v := textsearch.Relevant(a.text(0), q); len(v) > 0 {
				return float64(rank(v, q, w, 0))
			}
		}
		return float64(rank(a.vector(0), q, w, a.int(2)))
	}
	return []entry{
		define(name+"(tsvector, tsquery, int4=0) float4", func(a Args) any {
			return weighted(textsearch.DefaultWeights, a)
		}),
		define(name+"(float4[], tsvector, tsquery, int4=0) float4", func(a Args) any {
			var given []float64
			for _, weight := range a.list(0) {
				given = append(given, types.Float(weight))
				if weight == nil {
					fail("22004", "array of weight must not contain nulls")
				}
			}
			return weighted(textsearch.WeightsOf(given), a[1:])
		}),
	}
}

// quotedInJSON matches a string of a document, with the colon after it if it is a key.
var quotedInJSON = lazyregexp.New(`"(?:[^"\\]|\\.)*"\s*:?`)

// documentVector returns the vector of the strings in a document, apart from its keys.
func documentVector(c *textsearch.Config, document string) string {
	var texts []string
	for _, found := range quotedInJSON.FindAllString(document, -1) {
		var text string
		if !strings.HasSuffix(found, ":") {
			pgsql.Abort(json.Unmarshal([]byte(found), &text))
			texts = append(texts, text)
		}
	}
	return c.VectorOf(texts).String()
}

func (a Args) config(i int) *textsearch.Config { return textsearch.Named(a.text(i)) }
func (a Args) vector(i int) textsearch.Vector  { return textsearch.ParseVector(a.text(i)) }
func (a Args) query(i int) *textsearch.Query   { return textsearch.ParseQuery(a.text(i)) }

// lexemes returns an array of texts that must not contain NULL.
func (a Args) lexemes(i int) (texts []string) {
	for _, v := range a.list(i) {
		texts = append(texts, types.String(v))
		if v == nil {
			fail("22004", "the array may not contain nulls")
		}
	}
	return texts
}

// among returns a function that reports whether a text is in an array.
func (a Args) among(i int) func(string) bool {
	listed := map[any]bool{}
	for _, v := range a.list(i) {
		listed[v] = true
	}
	return func(text string) bool { return listed[text] }
}
