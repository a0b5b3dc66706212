package sheet

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/csvfile"
	"trivet/internal/base/lazyregexp"
)

const jsonTexts = `\s*:\s*\[(\s*"(\\.|[^"\\])*"\s*,?)+\s*\]\s*,\s*`

var (
	// exportedResult matches the beginning of a result as the console and the HTTP API write it.
	exportedResult = lazyregexp.New(`^\s*(\{\s*"results"\s*:\s*\[\s*)?\{\s*"columns"` + jsonTexts +
		`("types"` + jsonTexts + `)?"rows"\s*:\s*\[\s*[\[\]]`)
	// exportError matches the last line of an export that has failed.
	exportError = lazyregexp.New(`^\{.*"sqlstate":"\w{5}"`)
)

// jsonFile reads an array of objects, objects that follow each other, the objects under a key, or an exported result.
// The line of a record is its number.
type jsonFile struct {
	in    *jsontext.Decoder
	limit io.LimitedReader // bounds the size of one record
	line  int

	keys     []string
	fields   map[string]int // by key
	types    []string       // of an exported result
	isResult bool           // its records are arrays
	inArray  bool
	hasMore  bool   // than lists; see [findLists]
	list     string // see [Dialect].List
	charset  string
}

// newJSONReader returns a reader of JSON. Unless the keys are given, it first reads the whole file to find them.
func newJSONReader(file io.Reader, d Dialect, keys []string) (*Reader, error) {
	if d.Separator != "" || d.HeaderLine != 0 || d.NoHeader || d.Sheet != "" || d.Lossless {
		return nil, errors.New("JSON has no separator, header or sheet: its keys name the columns")
	}

	f, err := openJSON(file, d, keys)
	if err == nil && keys == nil && !f.isResult {
		f, err = f.withAllKeys(file, d)
	}
	if err != nil {
		return nil, err
	}

	r := &Reader{Dialect: Dialect{Charset: f.charset, JSON: true, List: d.List, isTyped: f.types != nil}, next: f.next}
	r.unread(record{fields: f.keys})
	return r, nil
}

func openJSON(file io.Reader, d Dialect, keys []string) (*jsonFile, error) {
	text, err := textfile.NewReader(file, d.Charset)
	if err != nil {
		return nil, err
	}
	head, err := text.Head()
	if err != nil {
		return nil, err
	}

	f := &jsonFile{limit: io.LimitedReader{R: text, N: maxRecord}, keys: keys, fields: map[string]int{}, list: d.List}
	f.charset = cmp.Or(text.Charset, "utf-8")
	f.isResult = d.List == "" && exportedResult.MatchString(string(head))
	f.in = jsontext.NewDecoder(&f.limit)
	for i, key := range keys {
		f.fields[key] = i
	}

	if f.isResult {
		err = f.readResultHead()
	}
	if f.inArray = f.in.PeekKind() == '['; f.inArray && err == nil {
		_, err = f.in.ReadToken()
	}
	if f.list != "" && err == nil {
		if err = f.enterList(); err == io.EOF {
			err = fmt.Errorf("%w %q", errNoList, f.list)
		}
	}
	return f, f.explain(err)
}

// withAllKeys reads the file to its end, and opens it again.
func (f *jsonFile) withAllKeys(file io.Reader, d Dialect) (*jsonFile, error) {
	var err error
	for err == nil {
		_, err = f.next()
	}
	if err != io.EOF {
		return nil, err
	}
	if len(f.keys) == 0 {
		return nil, errors.New("the file has no object with a key, so it names no column")
	}

	if err := rewind(file); err != nil {
		return nil, err
	}
	return openJSON(file, d, f.keys)
}

func rewind(file io.Reader) error {
	seeker, ok := file.(io.Seeker)
	if !ok {
		return errors.New("JSON is read twice, so it must be a file")
	}

	_, err := seeker.Seek(0, io.SeekStart)
	return err
}

// readResultHead reads the columns and types of an exported result, up to its rows.
func (f *jsonFile) readResultHead() error {
	for {
		token, err := f.in.ReadToken()
		if err != nil {
			return err
		}

		switch token.String() {
		case "columns":
			f.keys, err = f.readTexts()
		case "types":
			f.types, err = f.readTexts()
		case "rows":
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (f *jsonFile) readTexts() (texts []string, _ error) {
	for {
		token, err := f.in.ReadToken()
		if err != nil || token.Kind() == ']' {
			return texts, err
		}
		if token.Kind() == '"' {
			texts = append(texts, token.String())
		}
	}
}

func (f *jsonFile) next() (record, error) {
	f.limit.N = maxRecord
	f.line++

	row := record{fields: make([]string, len(f.keys)), kinds: make([]kind, len(f.keys)), line: f.line}
	token, err := f.in.ReadToken()
	for err == nil && token.Kind() == ']' && f.list != "" {
		if err = f.nextList(); err == nil {
			token, err = f.in.ReadToken()
		}
	}

	switch {
	case err != nil:
	case token.Kind() == ']':
		err = f.readEnd()
	case token.Kind() == '{' && !f.isResult:
		err = f.readObject(&row)
	case token.Kind() == '[' && f.isResult:
		err = f.readArray(&row)
	default:
		err = errors.New("it is no object, whose keys would name the columns")
	}
	return row, f.explain(err)
}

// readEnd returns io.EOF unless more records follow the array.
func (f *jsonFile) readEnd() error {
	for {
		token, err := f.in.ReadToken()
		if err != nil {
			return err
		}
		if !f.isResult || token.Kind() == '[' || token.Kind() == '{' {
			return errors.New("more follows the list of records; import one list at a time")
		}
	}
}

func (f *jsonFile) readObject(row *record) error {
	for members := 0; ; members++ {
		token, err := f.in.ReadToken()
		if err != nil {
			return err
		}
		if token.Kind() == '}' {
			return f.refuseExportError(*row, members)
		}

		key := token.String()
		if _, known := f.fields[key]; !known {
			if err := f.addKey(row, key); err != nil {
				return err
			}
		}
		if err := f.readCell(row, f.fields[key]); err != nil {
			return err
		}
	}
}

func (f *jsonFile) addKey(row *record, key string) error {
	const longest = 1 << 10
	if len(f.keys) == MaxColumns || len(key) > longest {
		return fmt.Errorf("a table has at most %d columns, with names of up to %d bytes", MaxColumns, longest)
	}

	f.fields[key] = len(f.keys)
	f.keys = append(slices.Clip(f.keys), key)
	row.fields = append(row.fields, "")
	row.kinds = append(row.kinds, unknownKind)
	return nil
}

func (f *jsonFile) refuseExportError(row record, members int) error {
	i, known := f.fields["error"]
	if known && members == 1 && !f.inArray && f.list == "" && exportError.MatchString(row.fields[i]) {
		return fmt.Errorf("the export has failed here, so rows are missing: %.200s", row.fields[i])
	}
	return nil
}

func (f *jsonFile) readArray(row *record) error {
	for i := range row.fields {
		if err := f.readCell(row, i); err != nil {
			return err
		}
		if i < len(f.types) && isBinaryType(f.types[i]) {
			row.fields[i], row.kinds[i] = fromBase64(row.fields[i], row.kinds[i])
		}
	}

	token, err := f.in.ReadToken()
	if err == nil && token.Kind() != ']' {
		return fmt.Errorf("it has more than %d values", len(row.fields))
	}
	return err
}

func (f *jsonFile) readCell(row *record, i int) error {
	value, err := f.in.ReadValue()
	if err != nil {
		return err
	}

	switch value.Kind() {
	case 'n':
		return nil
	case '"':
		row.kinds[i] = textKind
		value, err = jsontext.AppendUnquote(nil, value)
	case '0':
		row.kinds[i] = numberKind
	case 't', 'f':
		row.kinds[i] = booleanKind
	default:
		row.kinds[i] = jsonKind
		value = value.Clone()
		err = value.Compact()
	}

	row.fields[i] = string(value)
	return err
}

// explain adds the record to an error.
func (f *jsonFile) explain(err error) error {
	switch syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err); {
	case err != nil && f.limit.N <= 0:
		return fmt.Errorf("record %d is longer than %d MiB", f.line, maxRecord>>20)
	case err == nil, err == io.EOF, errors.Is(err, errNoList):
		return err
	case isSyntax:
		return fmt.Errorf("record %d is not valid JSON, at byte %d of the file: %w", max(f.line, 1), syntax.ByteOffset, syntax.Err)
	}
	return fmt.Errorf("record %d: %w", f.line, err)
}

func isBinaryType(declared string) bool {
	return strings.EqualFold(declared, "blob") || strings.EqualFold(declared, "bytea")
}

func isJSONType(declared string) bool {
	return strings.EqualFold(declared, "json") || strings.EqualFold(declared, "jsonb")
}

// hidesJSON reports whether a string has the text of an object or an array, which a JSON column would keep a string.
func (g *guess) hidesJSON(cell string, k kind) bool {
	if k != textKind || !g.options.JSON || g.options.TextJSON || !isJSONType(g.declared) {
		return false
	}

	v := jsontext.Value(cell)
	return (v.Kind() == '{' || v.Kind() == '[') && v.IsValid()
}

// fromBase64 returns a string that stands for bytes as a cell of that kind, and any other cell unchanged.
func fromBase64(cell string, k kind) (string, kind) {
	data, err := base64.StdEncoding.DecodeString(cell)
	if k != textKind || err != nil {
		return cell, k
	}
	return csvfile.Hex(data), bytesKind
}

// parses reports whether a cell of JSON is read like one of CSV: a string of a column that is no text, or any value
// for which the user has chosen a reading.
func (c *Column) parses(k kind) bool {
	return k == textKind && (c.target.typed() || c.Reading != Text) || k != unknownKind && c.Reason == Chosen && c.Reading != Text
}

// jsonValue returns a cell of JSON as its column takes it.
func (c *Column) jsonValue(cell string, k kind, textJSON bool) any {
	takesJSON := isJSONType(c.declared)

	switch {
	case k == unknownKind:
		return nil
	case isBinaryType(c.declared):
		return c.typedValue(fromBase64(cell, k))
	case k == textKind && takesJSON && textJSON && isExportedJSON(cell):
		return cell
	case k == textKind && (takesJSON || c.Type == "JSON" && c.target == newColumn):
		quoted, _ := jsontext.AppendQuote(nil, cell) // the decoder has checked the UTF-8
		return string(quoted)
	case k == booleanKind && (c.Reading == boolean || c.target.typed() || c.target == anyTarget):
		v, _ := readBoolean(cell)
		return v.text
	}
	return c.typedValue(cell, k)
}

// isExportedJSON reports whether a string has the text of a JSON value. SQLite exports a number as such, so
// the string "5" is none.
func isExportedJSON(text string) bool {
	v := jsontext.Value(text)
	return v.Kind() != '0' && v.IsValid()
}
