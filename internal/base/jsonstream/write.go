// Package jsonstream handles large JSON in bounded memory. It writes values that are produced piece
// by piece, and estimates what decoding a text would take.
package jsonstream

import (
	"bufio"
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// List is an array that passes its items to add, one at a time.
type List func(add func(item any) error) error

// Object is an object that passes its members to add, one at a time.
type Object func(add func(name string, value any) error) error

// Text is a string that is read when it is written.
type Text func() io.Reader

// piece is the number of bytes of a string that are escaped at a time.
const piece = 4 << 10

// Write writes a value to w in many small pieces. It finds a [List], [Object] or [Text] within
// these types, map[string]any and []any, and leaves other types to encoding/json. It does not escape
// HTML.
func Write(w io.Writer, v any) error {
	e := &encoder{w: w}
	e.standard = json.NewEncoder(&e.scratch)
	e.standard.SetEscapeHTML(false)
	return e.value(v)
}

// Marshal returns what [Write] writes.
func Marshal(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	err := Write(&b, v)
	return b.Bytes(), err
}

// ListOf returns the list of a slice's items.
func ListOf[T any](items []T) List {
	return func(add func(any) error) error {
		for _, item := range items {
			if err := add(item); err != nil {
				return err
			}
		}
		return nil
	}
}

func objectOf(members map[string]any) Object {
	return func(add func(string, any) error) error {
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if err := add(name, members[name]); err != nil {
				return err
			}
		}
		return nil
	}
}

type encoder struct {
	w        io.Writer
	err      error // the first one, after which nothing is written
	standard *json.Encoder
	scratch  bytes.Buffer // the output of standard
	quoted   []byte
}

func (e *encoder) value(v any) error {
	if e.err != nil {
		return e.err
	}
	switch v := v.(type) {
	case List:
		return e.list(v)
	case Object:
		return e.object(v)
	case Text:
		return e.text(v())
	case string:
		return e.string(v)
	case []any:
		if v != nil {
			return e.list(ListOf(v))
		}
	case map[string]any:
		if v != nil {
			return e.object(objectOf(v))
		}
	}
	e.scratch.Reset()
	e.fail(e.standard.Encode(v))
	return e.write(bytes.TrimSpace(e.scratch.Bytes()))
}

func (e *encoder) fail(err error) {
	if e.err == nil {
		e.err = err
	}
}

func (e *encoder) write(p []byte) error {
	if e.err == nil {
		_, e.err = e.w.Write(p)
	}
	return e.err
}

func (e *encoder) punctuate(mark string) error {
	e.quoted = append(e.quoted[:0], mark...)
	return e.write(e.quoted)
}

func (e *encoder) list(l List) error {
	separator := ""
	e.punctuate("[")
	e.fail(l(func(item any) error {
		e.punctuate(separator)
		separator = ","
		return e.value(item)
	}))
	return e.punctuate("]")
}

func (e *encoder) object(o Object) error {
	separator := ""
	e.punctuate("{")
	e.fail(o(func(name string, value any) error {
		e.punctuate(separator)
		separator = ","
		e.string(name)
		e.punctuate(":")
		return e.value(value)
	}))
	return e.punctuate("}")
}

func (e *encoder) string(s string) error {
	if len(s) > piece {
		return e.text(strings.NewReader(s))
	}
	e.quoted, _ = jsontext.AppendQuote(e.quoted[:0], s) // invalid UTF-8 is replaced
	return e.write(e.quoted)
}

func (e *encoder) text(r io.Reader) error {
	pieces := bufio.NewScanner(r)
	pieces.Split(WholeRunes)
	e.punctuate(`"`)
	for e.err == nil && pieces.Scan() {
		e.quoted, _ = jsontext.AppendQuote(e.quoted[:0], pieces.Bytes()) // invalid UTF-8 is replaced
		e.write(e.quoted[1 : len(e.quoted)-1])
	}
	e.fail(pieces.Err())
	return e.punctuate(`"`)
}

// WholeRunes is a [bufio.SplitFunc] that returns all data but an incomplete character at its end.
func WholeRunes(data []byte, atEOF bool) (advance int, token []byte, _ error) {
	end := len(data)
	for i := max(0, end-utf8.UTFMax+1); i < end && !atEOF; i++ {
		if !utf8.FullRune(data[i:]) {
			end = i
		}
	}
	if end == 0 {
		return 0, nil, nil
	}
	return end, data[:end], nil
}
