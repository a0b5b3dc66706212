package pgsetting

import "strings"

// parameter describes a configuration parameter.
type parameter struct {
	initial string
	check   checker // nil: any value
}

// checker returns a value as SHOW prints it, or an error if the value is invalid or not honoured.
type checker func(name, value string) (string, error)

const utf8Hint = "send and receive UTF-8"

// significant lists the parameters that change results or behaviour.
var significant = map[string]parameter{
	"array_nulls":           {"on", only("on", "quote the string NULL in arrays")},
	"backslash_quote":       {"safe_encoding", oneOf("safe_encoding on", "off", "leave it on")},
	"bytea_output":          {"hex", oneOf("hex escape", "", "")},
	"check_function_bodies": {"on", boolean},
	"client_encoding":       {"UTF8", encoding},
	"client_min_messages":   {"notice", oneOf(strings.Join(levels, " "), "", "")},
	"datestyle":             {"ISO, MDY", dateStyle},
	"exit_on_error":         {"off", only("off", "close the connection after an error")},
	"extra_float_digits":    {"1", floatDigits},
	"intervalstyle":         {"postgres", oneOf("postgres iso_8601", "postgres_verbose sql_standard", "use postgres or iso_8601")},
	"lc_messages":           {"C", locale},
	"lc_monetary":           {"C", locale},
	"lc_numeric":            {"C", locale},
	"lc_time":               {"C", locale},
	"search_path":           {`"$user", public`, nil}, // see Check
	"timezone":              {"UTC", nil},             // the session checks and normalises it
	"application_name":      {"", nil},
	"role":                  {"none", nil}, // see Check
	"trivet.consistency":    {"linearizable", nil},
	"trivet.constraints":    {"", nil},
	"trivet.dialect":        {"postgresql", nil},
	Untranslated:            {"off", boolean},
	"lock_timeout":          {"0", duration},
	"statement_timeout":     {"0", duration},
	"idle_session_timeout":  {"0", duration},

	"idle_in_transaction_session_timeout": {"0", duration},
	"default_table_access_method":         {"heap", oneOf("heap", "", "")},
	"default_tablespace":                  {"", oneOf("pg_default", "*", "there are no tablespaces")},
	"default_text_search_config":          {"pg_catalog.english", textSearch},
	"default_transaction_deferrable":      {"off", boolean},
	"default_transaction_isolation":       {"read committed", nil},
	"default_transaction_read_only":       {"off", boolean},
	"default_with_oids":                   {"off", only("off", "tables have no OIDs")},
	"quote_all_identifiers":               {"off", only("off", "names are quoted where necessary")},
	"session_authorization":               {"", nil},
	"session_replication_role":            {"origin", oneOf("origin local", "replica", "use ALTER TABLE … DISABLE TRIGGER")},
	"standard_conforming_strings":         {"on", only("on", "write escapes in E'…'")},
	"timezone_abbreviations":              {"Default", oneOf("Default", "*", "use offsets or the names of zones")},
	"transaction_deferrable":              {"off", boolean},
	"transaction_isolation":               {"read committed", nil},
	"transaction_read_only":               {"off", boolean},
	"transaction_timeout":                 {"0", noTimeout},
	"transform_null_equals":               {"off", only("off", "write IS NULL")},
}

// harmless lists the parameters that have no effect on results, with PostgreSQL's defaults. A name
// without a value is on.
const harmless = `
	backend_flush_after=0 client_connection_check_interval=0 commit_delay=0
	commit_siblings=5 compute_query_id=auto constraint_exclusion=partition
	cpu_index_tuple_cost=0.005 cpu_operator_cost=0.0025 cpu_tuple_cost=0.01
	cursor_tuple_fraction=0.1 deadlock_timeout=1s debug_pretty_print debug_print_parse=off
	debug_print_plan=off debug_print_rewritten=off default_statistics_target=100
	default_toast_compression=pglz effective_cache_size=4GB effective_io_concurrency=1
	enable_async_append enable_bitmapscan enable_gathermerge enable_hashagg enable_hashjoin
	enable_incremental_sort enable_indexonlyscan enable_indexscan enable_material enable_memoize
	enable_mergejoin enable_nestloop enable_parallel_append enable_parallel_hash
	enable_partition_pruning enable_partitionwise_aggregate=off enable_partitionwise_join=off
	enable_seqscan enable_sort enable_tidscan escape_string_warning force_parallel_mode=off
	from_collapse_limit=8 geqo geqo_effort=5 geqo_generations=0 geqo_pool_size=0 geqo_seed=0
	geqo_selection_bias=2 geqo_threshold=12 gin_fuzzy_search_limit=0 gin_pending_list_limit=4MB
	hash_mem_multiplier=2 jit jit_above_cost=100000 jit_inline_above_cost=500000
	jit_optimize_above_cost=500000 join_collapse_limit=8 log_duration=off
	log_error_verbosity=default log_executor_stats=off log_lock_waits=off
	log_min_duration_sample=-1 log_min_duration_statement=-1 log_min_error_statement=error
	log_min_messages=warning log_parameter_max_length=-1 log_parameter_max_length_on_error=0
	log_parser_stats=off log_planner_stats=off log_statement=none log_statement_sample_rate=1
	log_statement_stats=off log_temp_files=-1 log_transaction_sample_rate=0
	logical_decoding_work_mem=64MB maintenance_io_concurrency=10 maintenance_work_mem=64MB
	max_parallel_maintenance_workers=2 max_parallel_workers=8 max_parallel_workers_per_gather=2
	max_stack_depth=2MB min_parallel_index_scan_size=512kB min_parallel_table_scan_size=8MB
	parallel_leader_participation parallel_setup_cost=1000 parallel_tuple_cost=0.1
	password_encryption=scram-sha-256 plan_cache_mode=auto random_page_cost=4
	recursive_worktable_factor=10 row_security seq_page_cost=1 stats_fetch_consistency=cache
	synchronize_seqscans synchronous_commit=on tcp_keepalives_count=0 tcp_keepalives_idle=0
	tcp_keepalives_interval=0 tcp_user_timeout=0 temp_buffers=8MB temp_file_limit=-1
	temp_tablespaces= track_activities track_counts track_functions=none track_io_timing=off
	vacuum_cost_delay=0 vacuum_cost_limit=200 vacuum_freeze_min_age=50000000
	vacuum_freeze_table_age=150000000 wal_compression=off work_mem=4MB xmlbinary=base64
	xmloption=content`

// fixed lists the parameters that describe the server, and that no session can change.
const fixed = `
	autovacuum=off autovacuum_naptime=1min autovacuum_vacuum_scale_factor=0.2
	autovacuum_vacuum_threshold=50 block_size=8192 data_checksums=off fsync in_hot_standby=off integer_datetimes
	is_superuser=off lc_collate=C lc_ctype=C max_connections=500 max_function_args=100
	max_identifier_length=63 max_index_keys=32 max_locks_per_transaction=64
	max_prepared_transactions=0 server_encoding=UTF8 server_version=15.0 server_version_num=150000
	shared_buffers=128MB shared_preload_libraries= trivet_version= wal_level=replica`

// parameters holds every parameter by its name.
var parameters = func() map[string]parameter {
	all := map[string]parameter{}
	for name, p := range significant {
		all[name] = p
	}
	for _, entry := range strings.Fields(harmless) {
		if name, initial, valued := strings.Cut(entry, "="); valued {
			all[name] = parameter{initial: initial}
		} else {
			all[name] = parameter{"on", boolean}
		}
	}
	for _, entry := range strings.Fields(fixed) {
		name, initial, valued := strings.Cut(entry, "=")
		if !valued {
			initial = "on"
		}
		all[name] = parameter{initial, unchangeable}
	}
	return all
}()
