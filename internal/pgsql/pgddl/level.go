package pgddl

import (
	"regexp"
	"slices"
	"strings"

	"trivet/internal/pgsql/deferred"
	"trivet/internal/pgsql/inverted"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// laterInfo matches the stored descriptions of partitions, composite columns and aggregates.
var laterInfo = regexp.MustCompile(`"Partitioning":\{|"(PartitionOf|Composite)":"|"aggregate":\{"`)

// CheckImported refuses a stored definition, as an export has it, that some node cannot use.
func CheckImported(s *schema.Schema, sql string, hasLevel func(int) bool) error {
	if hasLevel(typesLevel) || !hasLaterForm(sql) && !hasLaterColumn(s, sql) {
		return nil
	}
	return pgsql.Unsupported("importing this definition while a node runs an earlier release", "upgrade all nodes")
}

// hasLaterForm reports whether a stored definition needs [typesLevel].
func hasLaterForm(sql string) bool {
	var before syntax.Token
	for t := range syntax.Scan(sql) {
		name := t.Value()
		isObject := before.Is("TABLE") || before.Is("VIEW")
		if isObject && (inverted.Owns(name) || name == deferred.Table || namespace.Bare(name) != name) {
			return true
		}
		before = t
	}
	return laterInfo.MatchString(sql) || calls(sql, func(name string) bool { return levelOf(name) >= typesLevel })
}

func hasLaterColumn(s *schema.Schema, sql string) bool {
	return strings.HasPrefix(sql, "CREATE TABLE ") &&
		slices.ContainsFunc(s.Describe(schema.Object{Kind: "table", SQL: sql}).Columns,
			func(c *schema.Column) bool { return routine.Yields(c.Type) })
}

// levelOf returns the feature level from which all nodes have a function of SQLite, or 0.
func levelOf(function string) int {
	return pgfunc.Bodies[strings.TrimPrefix(function, builtin.Prefix)].Level
}
