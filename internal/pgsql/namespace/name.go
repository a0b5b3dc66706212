package namespace

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"trivet/pgsql/syntax"
)

// Schemas that need not be created.
const (
	Public    = "public"
	Temporary = "pg_temp"
)

// mark begins a name that has a schema.
const mark = "trivet:"

// IsSystem reports whether a schema is one of the catalogue's.
func IsSystem(space string) bool { return space == "pg_catalog" || space == "information_schema" }

// IsReserved reports whether a name in a postgresql database is reserved for Trivet's own objects.
func IsReserved(name string) bool {
	const prefix = "trivet_"
	bare := Bare(name)
	return strings.EqualFold(bare[:min(len(bare), len(prefix))], prefix)
}

// Join returns a name with a schema, or the name itself if space is empty. Capital letters of the
// schema are escaped too, because SQLite ignores their case.
func Join(space, name string) string {
	if space == "" {
		return name
	}
	joined := []byte(mark)
	for _, c := range []byte(space) {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '_' {
			joined = append(joined, c)
		} else {
			joined = fmt.Appendf(joined, "%%%02x", c)
		}
	}
	return string(joined) + ":" + name
}

// Split is the reverse of [Join].
func Split(name string) (space, bare string) {
	rest, marked := strings.CutPrefix(name, mark)
	if !marked {
		return "", name
	}
	escaped, bare, complete := strings.Cut(rest, ":")
	space, err := url.PathUnescape(escaped)
	if !complete || err != nil {
		return "", name
	}
	return space, bare
}

// Bare returns a name without its schema.
func Bare(name string) string {
	_, bare := Split(name)
	return bare
}

// Beside returns a name in the schema of another.
func Beside(other, name string) string {
	space, _ := Split(other)
	return Join(space, Bare(name))
}

// SQL returns a name as a statement writes it, such as shop."Item".
func SQL(name string) string {
	space, bare := Split(name)
	if space == "" {
		return syntax.Identifier(name)
	}
	return syntax.Identifier(space) + "." + syntax.Identifier(bare)
}

// Label returns a name for people and for the change feed, such as shop.Item.
func Label(name string) string {
	space, bare := Split(name)
	if space == "" {
		return bare
	}
	return space + "." + bare
}

var prefixes = regexp.MustCompile(mark + `[a-z0-9_%]*:`)

// Labels replaces each name in a message by its [Label].
func Labels(message string) string { return prefixes.ReplaceAllStringFunc(message, Label) }

// Spell replaces each quoted name in a statement by its [SQL], if it has a schema.
func Spell(sql string) string {
	var out strings.Builder
	done := 0
	for t := range syntax.Scan(sql) {
		if t.Kind == syntax.Quoted && strings.HasPrefix(t.Value(), mark) {
			out.WriteString(sql[done:t.Pos] + SQL(t.Value()))
			done = t.End()
		}
	}
	return out.String() + sql[done:]
}

// At returns the written name that ends with tokens[last].
func At(tokens []syntax.Token, last int) string {
	if last >= 2 && tokens[last-1].Is(".") {
		return Join(tokens[last-2].Folded(), tokens[last].Folded())
	}
	return tokens[last].Folded()
}

// Of returns the written name of a table or a function in a statement.
func Of(tree *syntax.Tree, n *syntax.Name) string {
	if n.To-n.From < 3 || !tree.Tokens[n.To-2].Is(".") {
		return n.Name
	}
	return Join(tree.Tokens[n.To-3].Folded(), n.Name)
}

// OfType returns the written name of a type in a statement, with its size and brackets.
func OfType(tree *syntax.Tree, n syntax.TypeName) string {
	if n.To-n.From < 3 || !tree.Tokens[n.From+1].Is(".") {
		return n.Name
	}
	return Join(tree.Tokens[n.From].Folded(), n.Name)
}

// part matches a name within a string. Unlike in SQL, it needs quotes only for spaces and dots.
const part = `("(?:[^"]|"")+"|[^\s."][^\s.]*)`

var nameText = regexp.MustCompile(`^\s*(?:` + part + `\s*\.\s*)?` + part + `\s*$`)

// Parse returns the written name in a text as regclass reads it, or "" if it has none.
func Parse(text string) string {
	parts := nameText.FindStringSubmatch(text)
	if parts == nil {
		return ""
	}
	return Join(folded(parts[1]), folded(parts[2]))
}

func folded(part string) string {
	if strings.HasPrefix(part, `"`) {
		return syntax.Token{Kind: syntax.Quoted, Text: part}.Value()
	}
	return syntax.Token{Kind: syntax.Word, Text: part}.Folded()
}
