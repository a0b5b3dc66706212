package jmap

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	strict "github.com/go-json-experiment/json"
)

// Object is a JSON object from a client, such as a new record or a patch.
type Object map[string]json.RawMessage

// Record is a JSON object for a client.
type Record = map[string]any

// Unmarshal decodes JSON strictly: names are case-sensitive, and unknown ones are refused. Its error
// describes the problem to the client.
func Unmarshal(data []byte, into any) error {
	err := strict.Unmarshal(data, into, strict.RejectUnknownMembers(true))
	semantic, ok := errors.AsType[*strict.SemanticError](err)
	if !ok {
		return err
	}
	name := strings.TrimPrefix(string(semantic.JSONPointer), "/")
	if errors.Is(err, strict.ErrUnknownName) {
		return fmt.Errorf("%.100q is unknown", name)
	}
	return fmt.Errorf("%.100q has the wrong type or is out of range", name)
}

// Decode stores each property in the variable that fields has for it. It fails with
// invalidProperties, naming all properties that are unknown or have the wrong type. null stores the
// zero value.
func (o Object) Decode(fields map[string]any) error {
	var invalid []string
	for _, name := range SortedKeys(o) {
		if into := fields[name]; into == nil || Unmarshal(o[name], into) != nil {
			invalid = append(invalid, name)
		}
	}
	if invalid != nil {
		return InvalidProperties("unknown, read-only or of the wrong type", invalid...)
	}
	return nil
}

// marshal encodes a value without escaping HTML, which would make bodies several times as large.
func marshal(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSpace(b.Bytes()), err
}

// generic returns a value as JSON decodes it: maps, slices, strings, numbers, booleans and nil.
func generic(v any) (tree any, err error) {
	data, encoded := v.(json.RawMessage)
	if !encoded {
		if data, err = marshal(v); err != nil {
			return nil, err
		}
	}
	err = strict.Unmarshal(data, &tree)
	return tree, err
}

// SortedKeys returns the keys of a map in order, and never nil.
func SortedKeys[V any](m map[string]V) []string { return List(slices.Sorted(maps.Keys(m))) }

// List returns a slice that is encoded as [] rather than null if it is empty.
func List[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// FormatID returns the id of a numbered record. The prefix tells the types apart.
func FormatID(prefix string, n int64) string { return prefix + strconv.FormatInt(n, 10) }

// ParseID is the inverse of [FormatID]. It returns 0 for any other text.
func ParseID(prefix, id string) int64 {
	n, err := strconv.ParseInt(strings.TrimPrefix(id, prefix), 10, 64)
	if err != nil || n < 0 || FormatID(prefix, n) != id {
		return 0
	}
	return n
}

// AccountID returns the id of an account.
func AccountID(account int64) string { return FormatID("A", account) }

// ValidID reports whether text has the syntax of an Id (RFC 8620 section 1.2).
func ValidID(text string) bool {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	return text != "" && len(text) <= 255 && strings.Trim(text, alphabet) == ""
}

// UTCDate is a time in UTC (RFC 8620 section 1.4). The zero time stands for null.
type UTCDate struct{ Time time.Time }

// MarshalJSON writes whole seconds.
func (d UTCDate) MarshalJSON() ([]byte, error) {
	if d.Time.IsZero() {
		return []byte("null"), nil
	}
	return d.Time.UTC().Truncate(time.Second).MarshalJSON()
}

// UnmarshalJSON refuses other time zones.
func (d *UTCDate) UnmarshalJSON(data []byte) error {
	if *d = (UTCDate{}); string(data) != "null" && !bytes.HasSuffix(data, []byte(`Z"`)) {
		return errors.New("a UTCDate must end in Z")
	}
	return d.Time.UnmarshalJSON(data)
}
