package jmap

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// The limits of a filter.
const (
	maxFilterNodes = 256
	maxFilterDepth = 16
)

// CompileFilter converts a filter (RFC 8620 section 5.5). leaf converts one property of a
// FilterCondition, and join combines any number of parts with "AND", "OR" or "NOT". The properties
// of a condition are joined with AND, so no filter is an AND of nothing.
func CompileFilter[T any](
	filter json.RawMessage,
	leaf func(name string, value json.RawMessage) (T, error),
	join func(operator string, parts []T) T,
) (T, error) {
	if filter == nil || string(filter) == "null" {
		return join("AND", nil), nil
	}
	return (&filterCompiler[T]{leaf: leaf, join: join}).compile(filter, 0)
}

type filterCompiler[T any] struct {
	leaf  func(string, json.RawMessage) (T, error)
	join  func(string, []T) T
	nodes int
}

func (f *filterCompiler[T]) compile(filter json.RawMessage, depth int) (none T, err error) {
	var object Object
	if Unmarshal(filter, &object) != nil || object == nil {
		return none, InvalidArguments("a filter must be an object")
	}
	if f.nodes += max(1, len(object)); f.nodes > maxFilterNodes || depth > maxFilterDepth {
		return none, Errorf("unsupportedFilter", "the filter has more than %d terms or %d levels",
			maxFilterNodes, maxFilterDepth)
	}
	if _, nested := object["operator"]; nested {
		return f.compileOperator(object, depth)
	}
	var parts []T
	for _, name := range SortedKeys(object) {
		part, err := f.leaf(name, object[name])
		if err != nil {
			return none, err
		}
		parts = append(parts, part)
	}
	return f.join("AND", parts), nil
}

func (f *filterCompiler[T]) compileOperator(object Object, depth int) (none T, err error) {
	var operator string
	var conditions []json.RawMessage
	err = object.Decode(Record{"operator": &operator, "conditions": &conditions})
	operator = strings.ToUpper(operator)
	if err != nil || conditions == nil || !slices.Contains([]string{"AND", "OR", "NOT"}, operator) {
		return none, InvalidArguments("an operator is AND, OR or NOT, and has a list of conditions")
	}
	var parts []T
	for _, condition := range conditions {
		part, err := f.compile(condition, depth+1)
		if err != nil {
			return none, err
		}
		parts = append(parts, part)
	}
	return f.join(operator, parts), nil
}

// Condition makes a predicate from the value of one property of a FilterCondition.
type Condition[R any] func(value json.RawMessage) (func(R) bool, error)

// Where returns the condition whose value has the type V.
func Where[R, V any](matches func(record R, value V) bool) Condition[R] {
	return func(data json.RawMessage) (func(R) bool, error) {
		var value V
		return func(record R) bool { return matches(record, value) }, Unmarshal(data, &value)
	}
}

// Predicate compiles a filter for records in memory.
func Predicate[R any](filter json.RawMessage, known map[string]Condition[R]) (func(R) bool, error) {
	return CompileFilter(filter, func(name string, value json.RawMessage) (func(R) bool, error) {
		if known[name] == nil {
			return nil, Errorf("unsupportedFilter", "there is no condition %.100q", name)
		}
		matches, err := known[name](value)
		if err != nil {
			return nil, InvalidArguments("the condition %s has an invalid value", name)
		}
		return matches, nil
	}, func(operator string, parts []func(R) bool) func(R) bool {
		return func(record R) bool {
			for _, matches := range parts {
				if matches(record) != (operator == "AND") {
					return operator == "OR"
				}
			}
			return operator != "OR"
		}
	})
}

var (
	searchTerm     = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s\pZ]+)`)
	unescapePhrase = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`)
)

// SearchTerms returns the words and quoted phrases of a text to search for. Terms match as substrings,
// so it drops the "*" with which clients ask for a prefix or a suffix of a word.
func SearchTerms(text string) (terms []string) {
	for _, m := range searchTerm.FindAllStringSubmatch(text, -1) {
		if term := unescapePhrase.Replace(m[1]+m[2]) + strings.Trim(m[3], "*"); term != "" {
			terms = append(terms, term)
		}
	}
	return terms
}
