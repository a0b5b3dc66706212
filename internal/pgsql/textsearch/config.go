package textsearch

import (
	"cmp"
	"embed"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/turkish"

	"trivet/internal/base/unicode15"
	"trivet/pgsql"
)

// Config is a text search configuration: the rules of one language.
type Config struct {
	Name string
	stem func(*snowballstem.Env) bool // nil: words stay as they are
	stop func() map[string]bool
}

//go:embed stopwords
var stopwords embed.FS

var configs = func() map[string]*Config {
	all := map[string]*Config{"simple": {Name: "simple"}}
	for name, stem := range map[string]func(*snowballstem.Env) bool{
		"danish":     danish.Stem,
		"dutch":      dutch.Stem,
		"english":    english.Stem,
		"finnish":    finnish.Stem,
		"french":     french.Stem,
		"german":     german.Stem,
		"hungarian":  hungarian.Stem,
		"italian":    italian.Stem,
		"norwegian":  norwegian.Stem,
		"portuguese": portuguese.Stem,
		"russian":    russian.Stem,
		"spanish":    spanish.Stem,
		"swedish":    swedish.Stem,
		"turkish":    turkish.Stem,
	} {
		all[name] = &Config{name, stem, sync.OnceValue(func() map[string]bool {
			words := map[string]bool{}
			list := pgsql.Must(stopwords.ReadFile("stopwords/" + name + ".txt"))
			for word := range strings.FieldsSeq(string(list)) {
				words[word] = true
			}
			return words
		})}
	}
	return all
}()

// Names returns the names of the configurations, in order.
func Names() []string { return slices.Sorted(maps.Keys(configs)) }

// Named returns the configuration of a name, which may have a schema.
func Named(name string) *Config {
	c := configs[strings.Trim(strings.TrimPrefix(strings.ToLower(name), "pg_catalog."), `"`)]
	if c == nil {
		pgsql.Abort(&pgsql.Error{State: "42704", Hint: "use simple, or a language such as english",
			Message: `text search configuration "` + name[:min(len(name), 63)] + `" does not exist`})
	}
	return c
}

// longestStemmed is the length in bytes above which a word is kept as it is.
const longestStemmed = 1000

// lexeme returns the normal form of a token, or "" for a stop word. counts reports whether the
// token has a position.
func (c *Config) lexeme(t token) (lexeme string, counts bool) {
	if t.kind < word || len(t.text) > maxLexeme {
		return "", false
	}
	lexeme = unicode15.Lower(t.text)
	if c.stem == nil || t.kind > compound || len(lexeme) > longestStemmed {
		return lexeme, true
	}
	if c.Name == "russian" && utf8.RuneCountInString(t.text) == len(t.text) {
		c = configs["english"]
	}
	if c.stop()[lexeme] {
		return "", true
	}
	if c.Name == "russian" { // as newer versions of the stemmer do
		lexeme = strings.ReplaceAll(lexeme, "ё", "е")
	}
	env := snowballstem.NewEnv(lexeme)
	c.stem(env)
	return cmp.Or(env.Current(), lexeme), true
}

// lexemes yields the lexemes of a text with their positions.
func (c *Config) lexemes(text string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		at := 0
		for t := range tokens(text) {
			lexeme, counts := c.lexeme(t)
			if counts {
				at++
			}
			if lexeme != "" && !yield(lexeme, min(at, maxPosition)) {
				return
			}
		}
	}
}

// Vector returns the document of a text, as to_tsvector does.
func (c *Config) Vector(text string) Vector { return c.VectorOf([]string{text}) }

// VectorOf returns the document of several texts. It leaves a gap between them, so that no phrase
// spans two.
func (c *Config) VectorOf(texts []string) Vector {
	var b builder
	offset := 0
	for _, text := range texts {
		last := -1
		for lexeme, at := range c.lexemes(text) {
			last = at
			if len(b.positions[lexeme]) < maxPositions-1 {
				b.add(lexeme, place(offset+at, 0))
			}
		}
		offset += last + 1
	}
	return b.vector()
}
