package pgddl

import "trivet/pgsql/syntax"

// storageParameters are those that PostgreSQL 18 has for tables, views and indexes. None has an effect here.
var storageParameters = syntax.NewKeywords(`autosummarize autovacuum_analyze_scale_factor autovacuum_analyze_threshold
	autovacuum_enabled autovacuum_freeze_max_age autovacuum_freeze_min_age autovacuum_freeze_table_age
	autovacuum_multixact_freeze_max_age autovacuum_multixact_freeze_min_age autovacuum_multixact_freeze_table_age
	autovacuum_vacuum_cost_delay autovacuum_vacuum_cost_limit autovacuum_vacuum_insert_scale_factor
	autovacuum_vacuum_insert_threshold autovacuum_vacuum_max_threshold autovacuum_vacuum_scale_factor
	autovacuum_vacuum_threshold buffering check_option deduplicate_items fastupdate fillfactor gin_pending_list_limit
	log_autovacuum_min_duration oids pages_per_range parallel_workers security_barrier security_invoker
	toast_tuple_target user_catalog_table vacuum_cleanup_index_scale_factor vacuum_index_cleanup
	vacuum_max_eager_freeze_failure_rate vacuum_truncate`)

// storageParameters reads (name = value, …), and returns the text within the parentheses.
func (r *reader) storageParameters() string {
	from := r.At
	enclosed(r, r.storageParameter)
	r.At = from
	return r.parenthesised()
}

func (r *reader) storageParameter() string {
	r.Accept("toast", ".")
	name := r.identifier()
	if r.Accept("=") {
		r.skipOption()
	}

	if !storageParameters.Has(name) {
		fail("22023", "unrecognized parameter %q", name)
	}
	return name
}
