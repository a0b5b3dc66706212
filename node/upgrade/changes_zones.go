package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/tz"
	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// releasedZones is the release of the time zone rules in 0.7.0.
const releasedZones = "2026f"

// changedZones returns the zones whose rules may differ from those that 0.7.0 uses on a machine.
func changedZones(machine tz.Source) []string {
	return tz.ChangedSince(max(releasedZones, machine.Release))
}

// nameChangedZones names what a database has stored by the rules of a zone that changes, and the checks with
// such a zone that rows now fail.
func (d definitions) nameChangedZones(ctx context.Context, s *schema.Schema) {
	var checks []func()
	for _, table := range d.untranslatedTables(ctx, s) {
		for _, use := range zoned.In(s, table) {
			if use.Kind == zoned.Index { // the leader builds it again
				continue
			}

			switch zone := d.changedZoneOf(ctx, table, use); {
			case zone == "":
			case use.Kind == zoned.Check:
				checks = append(checks, func() { d.testCheck(ctx, table, use.Constraint) })
			default:
				object, remedy := zoneRemedy(s, table, use)
				d.lines = append(d.lines, fmt.Sprintf("database %s: %s uses %s, which the time zone rules %s change; %s",
					d.name, object, zone, tz.InUse().Release, remedy))
			}
		}
	}

	for _, test := range checks { // last, because the schema cannot be read once their time limit has ended
		test()
	}
}

// changedZoneOf describes a changed zone that a definition names, or takes from a row, or returns "".
func (d definitions) changedZoneOf(ctx context.Context, table *schema.Table, use zoned.Use) string {
	changed := d.changedZones
	if i := slices.IndexFunc(changed, use.Names); i >= 0 {
		return changed[i]
	}

	list := "('" + strings.Join(changed, "', '") + "')"
	for _, column := range use.Columns {
		query := "SELECT 1 FROM " + syntax.QuoteName(table.Name) + " WHERE " + syntax.QuoteName(column) + " COLLATE NOCASE IN " + list + " LIMIT 1"
		if len(changed) > 0 && pgsql.Must(d.findsRow(ctx, query)) {
			return "a zone in the column " + column
		}
	}
	return ""
}

func zoneRemedy(s *schema.Schema, t *schema.Table, use zoned.Use) (object, remedy string) {
	const afterwards = "once all nodes are upgraded, run: "
	label, table := namespace.Label(t.Name), syntax.Identifier(t.Name)
	if s.IsPostgreSQL() {
		table = namespace.SQL(t.Name)
	}

	if use.Kind == zoned.Partitioning {
		return "the partition key of " + label, "rows near a bound move to the next partition by themselves, " +
			"so add a DEFAULT partition if that bound has no neighbour"
	}

	// SQLite computes all generated columns of a row again when any column is set.
	stored := t.Stored()
	other := stored[max(0, slices.IndexFunc(stored, func(c *schema.Column) bool { return c.Identity == "" }))]
	remedy = fmt.Sprintf("%sUPDATE %s SET %s = %[3]s", afterwards, table, syntax.Identifier(other.Name))
	if s.IsPostgreSQL() { // so that triggers fire only for the rows that change
		remedy += fmt.Sprintf(" WHERE %s IS DISTINCT FROM (%s)", syntax.Identifier(use.Name), correction.Unmark(t.Column(use.Name).Generated))
	}
	return "generated column " + use.Name + " of " + label, strings.ReplaceAll(remedy, "\n", " ")
}
