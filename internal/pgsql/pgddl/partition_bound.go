package pgddl

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"trivet/internal/pgsql/partition"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file reads and checks the keys and the bounds of partitions.

const (
	maxPartitionKeys = 32
	// maxPartitions limits the partitions of one table, since each new row is tested against their bounds.
	maxPartitions = 1000
)

// readScheme reads PARTITION BY, if it comes next.
func readScheme(r *reader) *partition.Scheme {
	if !r.Accept("PARTITION", "BY") {
		return nil
	}
	if !r.SeesAny(partition.List, partition.Range, partition.Hash) {
		r.Unexpected()
	}
	s := &partition.Scheme{Strategy: r.Keyword()}
	s.Keys = enclosed(r, func() string { return readIndexKey(r).String() })
	if s.Strategy == partition.List && len(s.Keys) > 1 {
		fail("42P17", `cannot use "list" partition strategy with more than one column`)
	} else if len(s.Keys) > maxPartitionKeys {
		fail("54011", "cannot partition using more than %d columns", maxPartitionKeys)
	}
	return s
}

// readBound reads FOR VALUES or DEFAULT. The values are still expressions.
func readBound(r *reader) (b partition.Bound) {
	if r.Accept("DEFAULT") {
		return partition.Bound{Default: true}
	}
	value := func() string {
		if r.SeesAny(partition.MinValue, partition.MaxValue) {
			return r.Keyword()
		}
		return r.resolved(r.until())
	}
	r.Expect("FOR", "VALUES")
	switch {
	case r.Accept("IN"):
		b.In = enclosed(r, value)
	case r.Accept("FROM"):
		b.From = enclosed(r, value)
		r.Expect("TO")
		b.To = enclosed(r, value)
	default:
		r.Expect("WITH", "(", "MODULUS")
		b.Modulus = r.integer()
		r.Expect(",", "REMAINDER")
		b.Remainder = r.integer()
		r.Expect(")")
	}
	return b
}

// checkScheme checks the keys of a partitioned table.
func (t *table) checkScheme() {
	if len(t.Columns) == 0 {
		fail("42703", "a partitioned table needs the columns of its key")
	}

	for _, key := range t.Partitioning.Keys {
		t.requireSameKey(key)
		if t.old == nil && t.isCorrected(key) {
			refuse("this expression as a partition key", "partition by a column")
		}

		b := t.m.bindStored(key, t.Table, types.Type{})
		requireImmutable(b.sql, "partition key expression")
		hashable := b.kind.IsInteger() || b.kind.Is(types.Text, types.Varchar, types.UUID, types.Bytea)
		if t.Partitioning.Strategy == partition.Hash && !hashable {
			refuse("a hash partition key of the type "+b.kind.String(), "use an integer, text, uuid or bytea")
		}
		isKey := func(k schema.IndexKey) bool { return k.String() == key }
		for _, x := range t.allIndexes() {
			if x.unique && !slices.ContainsFunc(x.Parts, isKey) {
				fail("0A000", "unique constraint on partitioned table must include all partitioning columns")
			}
		}
	}
}

// requireSameKey aborts if a column of a partition key was dropped or converted.
func (t *table) requireSameKey(key string) {
	if t.old == nil {
		return
	}
	for _, name := range t.old.Mentioned(key) {
		if c := t.has(name); c == nil || c.Type != t.old.Column(name).Type || t.values[name] != "" {
			fail("42P16", "cannot change column %q because it is part of the partition key of relation %q",
				name, t.visible())
		}
	}
}

// addBound evaluates and checks the bound of a new partition of t.
func (t *table) addBound(b partition.Bound) {
	s := t.Partitioning
	switch {
	case len(s.Bounds) == maxPartitions:
		fail("54000", "a table can have at most %d partitions; use wider bounds", maxPartitions)
	case b.Default && s.Strategy != partition.Hash:
	case s.Strategy == partition.List && b.In != nil:
		for i, source := range b.In {
			b.In[i] = t.boundLiteral(s.Keys[0], source)
		}
	case s.Strategy == partition.Range && len(b.From) == len(s.Keys) && len(b.To) == len(s.Keys):
		t.evaluateLimit(b.From)
		t.evaluateLimit(b.To)
		if t.evaluate(t.precedes(b.From, b.To)) != int64(1) {
			fail("42P17", "empty range bound specified for partition %q", schema.Visible(b.Table))
		}
	case s.Strategy != partition.Hash || b.Remainder < 0 || b.Remainder >= b.Modulus || b.Modulus > math.MaxInt32:
		fail("42P16", "invalid bound specification for a table that is partitioned by %s", s)
	}
	t.refuseOverlap(b)
	s.Bounds = append(s.Bounds, b)
}

// evaluateLimit replaces the expressions at one end of a range by literals.
func (t *table) evaluateLimit(values []string) {
	for i, source := range values {
		if i > 0 && partition.Infinity(values[i-1]) != 0 && source != values[i-1] {
			fail("42804", "every bound following %s must also be %[1]s", values[i-1])
		}
		if partition.Infinity(source) == 0 {
			values[i] = t.boundLiteral(t.Partitioning.Keys[i], source)
		}
		if values[i] == partition.Null {
			fail("42P17", "cannot specify NULL in range bound")
		}
	}
}

// boundLiteral returns the value of an expression as a literal for a key.
func (t *table) boundLiteral(key, source string) string {
	kind := t.m.bindStored(key, t.Table, types.Type{}).kind
	v := t.m.exec(selectWord + t.m.bindValue(source, &schema.Table{Strict: true}, kind))[0][0]
	switch {
	case v == nil:
		return partition.Null
	case kind.Is(types.Int4) && types.Int(v) >= 0:
		return kind.Format(v)
	}
	return syntax.QuoteText(kind.Format(v))
}

// evaluate returns the value of an expression in which all of t's columns are NULL.
func (t *table) evaluate(source string) any {
	return t.m.exec(selectWord + t.m.bindStored(source, t.Table, types.Type{}).sql +
		" FROM (SELECT 1) LEFT JOIN (SELECT * FROM " + syntax.QuoteName(t.Name) + " LIMIT 0)")[0][0]
}

// precedes returns a condition for [table.evaluate] that compares two ends of ranges.
func (t *table) precedes(a, b []string) string {
	typed := slices.Clone(a)
	for i, value := range a {
		if partition.Infinity(value) == 0 {
			typed[i] = "coalesce(" + t.Partitioning.Keys[i] + ", " + value + ")"
		}
	}
	return partition.Compare(typed, "<", b)
}

func (t *table) refuseOverlap(b partition.Bound) {
	if all := t.Partitioning.Bounds; len(all) > 0 && t.firstOverlap(b, partition.Merged(all)) != nil {
		fail("42P17", "partition %q would overlap partition %q", schema.Visible(b.Table), t.firstOverlap(b, all))
	}
}

// firstOverlap returns the name of the first of the other bounds that overlaps b, or nil.
func (t *table) firstOverlap(b partition.Bound, others []partition.Bound) any {
	var cases strings.Builder
	for _, other := range others {
		cases.WriteString(" WHEN " + t.overlaps(b, other) + " THEN " + syntax.QuoteText(schema.Visible(other.Table)))
	}
	return t.evaluate("CASE" + cases.String() + " END")
}

// overlaps returns a condition for [table.evaluate] that is true if a row could be within both bounds.
func (t *table) overlaps(a, b partition.Bound) string {
	switch {
	case a.Default || b.Default:
		return fmt.Sprint(a.Default == b.Default)
	case a.From != nil:
		return t.precedes(a.From, b.To) + " AND " + t.precedes(b.From, a.To)
	case a.In != nil:
		var tests []string
		for _, value := range a.In {
			key := "coalesce(" + t.Partitioning.Keys[0] + ", " + value + ")"
			tests = append(tests, (&partition.Scheme{Strategy: partition.List, Keys: []string{key}}).Condition(b))
		}
		return partition.Any(tests)
	}
	least := min(a.Modulus, b.Modulus)
	if max(a.Modulus, b.Modulus)%least != 0 {
		fail("42P17", "every hash partition modulus must be a factor of the next larger modulus")
	}
	return fmt.Sprint(a.Remainder%least == b.Remainder%least)
}
