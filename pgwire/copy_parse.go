package pgwire

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding/charmap"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// copyCommand is a parsed COPY statement.
type copyCommand struct {
	table      string // as written, with its quotes
	columns    []string
	query      string // of COPY (query) TO
	in         bool
	binary     bool
	csv        bool
	header     bool
	match      bool // the header must name the columns
	delimiter  byte
	quote      byte // of CSV
	escape     byte // of a quote in CSV
	null       string
	forceQuote []string         // columns that are always quoted (FORCE_QUOTE); *: all
	forceNull  []string         // columns in which a quoted field can be NULL
	encoding   *charmap.Charmap // nil: UTF-8
}

var errCopySyntax = &storage.SQLError{State: "42601", Message: "this form of COPY is not supported",
	Hint: "write COPY table [(columns)] FROM STDIN or TO STDOUT, or COPY (query) TO STDOUT, [WITH (FORMAT csv, HEADER, DELIMITER ',', NULL '', QUOTE '\"', ESCAPE '\"', FORCE_QUOTE *)]"}

// parseCopy reads a COPY statement.
func parseCopy(s syntax.Statement) (*copyCommand, error) {
	sql := s.Text
	tokens := s.Tokens()
	at := 0
	next := func() string {
		if at == len(tokens) {
			return ""
		}
		at++
		return tokens[at-1].Text
	}

	inside := func() string { // up to the closing bracket
		from := tokens[at-1].End()
		for depth := 1; at < len(tokens); at++ {
			switch tokens[at].Text {
			case "(":
				depth++
			case ")":
				depth--
			}

			if depth == 0 {
				at++
				return sql[from:tokens[at-1].Pos]
			}
		}
		return sql[from:]
	}

	c := &copyCommand{delimiter: '\t', null: `\N`, quote: '"'}
	next() // COPY
	if c.table = next(); c.table == "(" {
		c.table = ""
		c.query = inside()
	}

	word := next()
	if word == "." { // schema.table
		c.table += "." + next()
		word = next()
	}

	if word == "(" {
		for name := range strings.SplitSeq(inside(), ",") {
			c.columns = append(c.columns, strings.TrimSpace(name))
		}
		word = next()
	}

	c.in = strings.EqualFold(word, "FROM")
	if !c.in && !strings.EqualFold(word, "TO") || c.in && c.query != "" || c.table == "" && c.query == "" {
		return nil, errCopySyntax
	}
	if end := next(); !strings.EqualFold(end, "STDIN") && !strings.EqualFold(end, "STDOUT") {
		return nil, errCopySyntax
	}
	return c, c.options(tokens[at:])
}

// copyOptions lists the keywords that begin a COPY option.
var copyOptions = []string{"FORMAT", "CSV", "HEADER", "DELIMITER", "NULL", "BINARY", "QUOTE", "ESCAPE", "ENCODING", "FREEZE", "FORCE_QUOTE", "FORCE_NULL"}

// options sets the options that follow STDIN or STDOUT. It drops punctuation, so that one loop reads both
// the list in parentheses and the older syntax.
func (c *copyCommand) options(tokens []syntax.Token) error {
	written := tokens
	tokens = slices.DeleteFunc(slices.Clone(tokens), func(t syntax.Token) bool {
		return t.Text == "(" || t.Text == ")" || t.Text == "," || t.Is("WITH") || t.Is("AS")
	})

	delimiter := ""
	null := (*string)(nil)
	for i := 0; i < len(tokens); i++ {
		value := ""
		if i+1 < len(tokens) {
			value = tokens[i+1].Value()
		}

		switch strings.ToUpper(tokens[i].Text) {
		case "FORMAT":
			c.csv = strings.EqualFold(value, "csv")
			c.binary = strings.EqualFold(value, "binary")
			if !c.csv && !c.binary && !strings.EqualFold(value, "text") {
				return &storage.SQLError{State: "22023", Message: fmt.Sprintf("COPY format %q not recognized", value), Hint: "it is text, csv or binary"}
			}
			i++
		case "CSV":
			c.csv = true
		case "HEADER":
			c.match = strings.EqualFold(value, "match")
			c.header = !strings.EqualFold(value, "false") && value != "0" && !strings.EqualFold(value, "off")
			if up := strings.ToUpper(value); up == "TRUE" || up == "FALSE" || up == "ON" || up == "OFF" || up == "MATCH" || value == "0" || value == "1" {
				i++
			}
		case "DELIMITER":
			delimiter = strings.ReplaceAll(value, `\t`, "\t")
			i++
		case "NULL":
			null = &value
			i++
		case "BINARY":
			c.binary = true
		case "QUOTE", "ESCAPE":
			if len(value) != 1 {
				return &storage.SQLError{State: "22023",
					Message: "COPY " + strings.ToLower(tokens[i].Text) +
						" must be a single one-byte character"}
			}

			if tokens[i].Is("QUOTE") {
				c.quote = value[0]
			} else {
				c.escape = value[0]
			}
			i++
		case "ENCODING":
			if err := c.setEncoding(value); err != nil {
				return err
			}
			i++
		case "FREEZE":
			if up := strings.ToUpper(value); up == "TRUE" || up == "FALSE" || up == "ON" || up == "OFF" {
				i++
			}
		case "FORCE_QUOTE":
			c.forceQuote = columnsAfter(tokens[i], written)
			i += len(c.forceQuote)
		case "FORCE_NULL":
			c.forceNull = columnsAfter(tokens[i], written)
			i += len(c.forceNull)
		default:
			return errCopySyntax
		}
	}

	if c.forceNull != nil && (!c.csv || !c.in) {
		return &storage.SQLError{State: "0A000", Message: "FORCE_NULL is only for COPY FROM with FORMAT csv"}
	}
	if c.csv {
		c.delimiter = ','
		c.null = ""
	}
	if c.escape == 0 {
		c.escape = c.quote
	}

	if len(delimiter) > 1 {
		return errCopySyntax
	}

	if delimiter != "" {
		c.delimiter = delimiter[0]
	}
	if null != nil {
		c.null = *null
	}
	return nil
}

// columnsAfter returns the names that follow an option among tokens, in lower case.
func columnsAfter(option syntax.Token, tokens []syntax.Token) (names []string) {
	isEnclosed := false
	for _, t := range tokens[slices.Index(tokens, option)+1:] {
		switch {
		case t.Is(")"), !isEnclosed && slices.ContainsFunc(copyOptions, t.Is):
			return names
		case t.Is("("):
			isEnclosed = true
		case !t.Is(","):
			names = append(names, strings.ToLower(t.Value()))
		}
	}
	return names
}
