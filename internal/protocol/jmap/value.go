package jmap

import (
	"cmp"
	"encoding/json"
	strict "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/jsonstream"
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
	if name == "" {
		return errors.New("the value has the wrong type or is out of range")
	}
	return fmt.Errorf("%.100q has the wrong type or is out of range", name)
}

// Decode stores each property in the variable that fields has for it. It fails with
// invalidProperties, naming all properties that are unknown or have the wrong type. null stores the
// zero value.
func (o Object) Decode(fields map[string]any) error {
	var invalid []string
	var first error
	for _, name := range SortedKeys(o) {
		err := errors.New("the property is unknown or read-only")
		if into := fields[name]; into != nil {
			err = Unmarshal(o[name], into)
		}
		if err != nil {
			invalid = append(invalid, name)
			first = cmp.Or(first, err)
		}
	}
	if invalid != nil {
		return InvalidProperties(fmt.Sprintf("%.100s: %v", invalid[0], first), invalid...)
	}
	return nil
}

// generic returns a value as JSON decodes it: maps, slices, strings, numbers, booleans and nil.
func generic(v any) (tree any, err error) {
	data, encoded := v.(json.RawMessage)
	if !encoded {
		if data, err = jsonstream.Marshal(v); err != nil {
			return nil, err
		}
	}
	err = strict.Unmarshal(data, &tree)
	return tree, err
}

// Members holds the keys of an object that stands for a set, in order. Clients mean to leave out a
// key whose value is false or null.
type Members []string

// UnmarshalJSON takes null for the empty set.
func (m *Members) UnmarshalJSON(data []byte) error {
	var set map[string]bool
	err := strict.Unmarshal(data, &set)
	*m = slices.DeleteFunc(SortedKeys(set), func(key string) bool { return !set[key] })
	return err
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

// UnmarshalJSON also accepts other time zones, whose meaning is plain.
func (d *UTCDate) UnmarshalJSON(data []byte) error {
	var t time.Time
	err := t.UnmarshalJSON(data)
	d.Time = t.UTC()
	return err
}
