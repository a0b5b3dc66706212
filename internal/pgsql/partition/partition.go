// Package partition describes the partitions of a table, and writes their bounds as conditions in
// PostgreSQL's dialect. pgsql/DESIGN.md explains how partitions are stored.
package partition

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// Mark begins the names of the indexes and constraints that a root has on behalf of its partitions.
const Mark = "trivet_partition:"

// Name returns the name that an index or a constraint of a partition has in a root.
func Name(root, own string) string { return Mark + Digest(root) + ":" + own }

// Digest returns a short name for any text.
func Digest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// OwnName is the reverse of [Name]. It returns other names unchanged.
func OwnName(name string) string {
	if rest, ok := strings.CutPrefix(name, Mark); ok {
		_, name, _ = strings.Cut(rest, ":")
	}
	return name
}

// The strategies of a [Scheme].
const (
	List  = "LIST"
	Range = "RANGE"
	Hash  = "HASH"
)

// The values of a [Bound] that are not literals of the key's type.
const (
	Null     = "NULL"
	MinValue = "MINVALUE"
	MaxValue = "MAXVALUE"
)

// Scheme describes how a table is divided. It is stored as JSON.
type Scheme struct {
	Strategy string
	Keys     []string // columns or expressions
	Bounds   []Bound  `json:",omitempty"`
}

// Bound selects the rows of one partition. Its values are SQL literals.
type Bound struct {
	Table              string
	Default            bool     `json:",omitempty"`
	In, From, To       []string `json:",omitempty"`
	Modulus, Remainder int64    `json:",omitempty"`
}

func enclosed(values []string) string { return "(" + strings.Join(values, ", ") + ")" }

// String returns the clause that follows PARTITION BY.
func (s *Scheme) String() string { return s.Strategy + " " + enclosed(s.Keys) }

// String returns the bound as ATTACH PARTITION takes it.
func (b Bound) String() string {
	switch {
	case b.Default:
		return "DEFAULT"
	case b.In != nil:
		return "FOR VALUES IN " + enclosed(b.In)
	case b.From != nil:
		return "FOR VALUES FROM " + enclosed(b.From) + " TO " + enclosed(b.To)
	}
	return fmt.Sprintf("FOR VALUES WITH (modulus %d, remainder %d)", b.Modulus, b.Remainder)
}

// Bound returns the bound of a partition, or nil. s may be nil.
func (s *Scheme) Bound(table string) *Bound {
	for i := 0; s != nil && i < len(s.Bounds); i++ {
		if s.Bounds[i].Table == table {
			return &s.Bounds[i]
		}
	}
	return nil
}

// Condition returns a condition that is true for the rows within a bound, and false or NULL for
// all others.
func (s *Scheme) Condition(b Bound) string {
	switch {
	case b.Default:
		var others []string
		for _, other := range Merged(s.Bounds) {
			if !other.Default {
				others = append(others, s.Condition(other))
			}
		}
		return "(NOT " + Any(others) + ")"
	case s.Strategy == List:
		return among(s.Keys[0], b.In)
	case s.Strategy == Range:
		return fmt.Sprintf("(%s IS NOT NULL AND %s AND %s)", strings.Join(s.Keys, " IS NOT NULL AND "),
			Compare(b.From, "<=", s.Keys), Compare(s.Keys, "<", b.To))
	}
	hash := "0"
	for _, key := range s.Keys {
		hash = "partition_hash(" + hash + ", " + key + ")"
	}
	return fmt.Sprintf("(partition_remainder(%s, %d) = %d)", hash, b.Modulus, b.Remainder)
}

// Merged returns few bounds, without tables, that have the same rows as the given ones. It joins lists,
// and ranges that touch.
func Merged(bounds []Bound) (merged []Bound) {
	var listed []string
	starting := map[string]Bound{}
	ending := map[string]bool{}
	for _, b := range bounds {
		if b.From != nil {
			starting[enclosed(b.From)] = b
			ending[enclosed(b.To)] = true
		}
	}

	for _, b := range bounds {
		switch {
		case b.In != nil:
			listed = append(listed, b.In...)
		case !ending[enclosed(b.From)]:
			for next := b; next.To != nil; next = starting[enclosed(next.To)] {
				b.To = next.To
			}
			b.Table = ""
			merged = append(merged, b)
		}
	}

	if listed != nil {
		merged = append(merged, Bound{In: listed})
	}
	return merged
}

// Any returns a condition that is true if one of the conditions is, and otherwise false. Unlike a
// chain of OR, its depth does not grow.
func Any(conditions []string) string {
	if conditions == nil {
		return "false"
	}
	return "CASE WHEN " + strings.Join(conditions, " THEN true WHEN ") + " THEN true ELSE false END"
}

func among(key string, values []string) string {
	test := key + " IN " + enclosed(values)
	if slices.Contains(values, Null) {
		test += " OR " + key + " IS NULL"
	}
	return "(" + test + ")"
}

// Infinity returns -1 for [MinValue], 1 for [MaxValue], and 0 for any other value.
func Infinity(value string) int { return map[string]int{MinValue: -1, MaxValue: 1}[value] }

// Compare returns the condition that the values a come before the values b, key by key. The operator
// is < or <=.
func Compare(a []string, operator string, b []string) string {
	x, y := Infinity(a[0]), Infinity(b[0])
	switch {
	case x != 0 || y != 0:
		return fmt.Sprint(x < y)
	case len(a) == 1:
		return a[0] + " " + operator + " " + b[0]
	}
	return fmt.Sprintf("(%s < %s OR %[1]s = %[2]s AND %s)", a[0], b[0], Compare(a[1:], operator, b[1:]))
}
