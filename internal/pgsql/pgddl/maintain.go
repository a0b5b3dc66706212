package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

var maintenanceWords = strings.Fields("FULL FREEZE VERBOSE ANALYZE ANALYSE CONCURRENTLY")

// readMaintenance reads VACUUM, ANALYZE, REINDEX or CLUSTER. Free space is reused at once and
// indexes do not bloat, so VACUUM without FULL and CLUSTER have nothing to do. It serves all dialects.
func readMaintenance(r *reader, verb string) statement {
	options := map[string]bool{verb: true}
	if r.Sees("(") {
		for _, option := range enclosed(r, func() string { return r.until() }) {
			name, value, _ := strings.Cut(strings.ToUpper(option), " ")
			options[name] = !slices.Contains([]string{"FALSE", "OFF", "0"}, value)
		}
	}
	for r.SeesAny(maintenanceWords...) {
		options[r.Keyword()] = true
	}
	var names []string
	switch {
	case verb == "REINDEX" && r.Accept("INDEX"):
		return readReindex(r)
	case verb == "REINDEX" && !r.Accept("TABLE"): // SQLite's REINDEX NAME too
		if !r.AcceptAny("SCHEMA", "DATABASE", "SYSTEM") && r.schema.IsPostgreSQL() {
			r.refuseSlip(slip.Error("42601", "REINDEX needs the kind of its object", "write REINDEX TABLE, INDEX or DATABASE"))
		}
		r.Accept("CONCURRENTLY")
		if !r.Done() {
			r.name()
		}
	case !r.Done(), verb == "REINDEX" && r.schema.IsPostgreSQL():
		r.Accept("CONCURRENTLY")
		names = list(r, func() string { defer r.columns(); return r.name() })
	}
	if verb == "CLUSTER" && r.Accept("USING") {
		r.name()
	}
	return func(m *migration) {
		m.Complete(strings.Replace(verb, "YSE", "YZE", 1))
		m.maintain(names, options)
	}
}

func (m *migration) maintain(names []string, options map[string]bool) {
	var tables []*schema.Table
	for _, name := range names {
		t := m.stored(m.schema().Path.Stored(name))
		if m.schema().IsPostgreSQL() || t == nil {
			t = m.relation(name, "rmvS")
		}
		tables = append(tables, t)
	}
	if options["REINDEX"] {
		m.reindex(tables)
	}
	if options["FULL"] {
		pgsql.Abort(m.Vacuum())
	}
	analyze := options["ANALYZE"] || options["ANALYSE"]
	if analyze && names == nil {
		m.exec("ANALYZE")
	}
	for _, t := range tables {
		if analyze && t.Kind == "table" {
			m.exec("ANALYZE main." + syntax.QuoteName(t.Name))
		}
	}
}
