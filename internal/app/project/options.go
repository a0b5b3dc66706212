package project

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file classifies wrangler's options, so that none is dropped without a word.

var (
	// applied lists the options that [section] holds.
	applied = strings.Fields(`main tsconfig pages_build_output_dir compatibility_date
		compatibility_flags define alias jsx_factory jsx_fragment keep_names no_bundle rules vars
		images triggers.crons assets.directory assets.binding assets.html_handling
		assets.not_found_handling assets.run_worker_first kv_namespaces.binding kv_namespaces.id
		r2_buckets.binding r2_buckets.bucket_name d1_databases.binding d1_databases.database_id
		d1_databases.database_name d1_databases.migrations_dir d1_databases.migrations_pattern`)
	tables = strings.Fields("assets build triggers kv_namespaces r2_buckets d1_databases")
	// irrelevant lists the options that concern only wrangler itself, or ask for what always happens.
	irrelevant = strings.Fields(`$schema name account_id dev send_metrics keep_vars upload_source_maps
		configPath userConfigPath topLevelName definedEnvironments targetEnvironment legacy_env
		python_modules build.watch_dir build.cwd`)
	// essential lists the options that a project cannot run without, other than those that are
	// recognised by their member "binding".
	essential = strings.Fields(`durable_objects queues send_email ratelimits containers unsafe logfwdr
		site wasm_modules text_blobs data_blobs connect assets.base_path assets.serve_directly
		assets.experimental_serve_directly`)
)

// knownFlags lists the compatibility flags that are applied, or ask for what always happens.
var knownFlags = []string{navigationOn, navigationOff, "nodejs_compat", "nodejs_compat_v2",
	"nodejs_als", "nodejs_compat_populate_process_env", "global_fetch_strictly_public"}

var advice = map[string]string{
	"send_email":    "use env.MAIL",
	"site":          "use assets",
	"build.command": "run it before you deploy",
	"limits":        "see 'trivet site set --limit'",
	"secrets":       "see 'trivet site set --secret'",
	"addresses":     "see 'trivet site set --inbox'",
	"route":         "see 'trivet site configure --host'",
	"routes":        "see 'trivet site configure --host'",
}

// unsupported describes the options that prevent a deployment, and those that have no effect.
func (s section) unsupported() (missing, ignored []string) {
	options := flatten(s.all)
	for _, key := range slices.Sorted(maps.Keys(options)) {
		value, text := options[key], fmt.Sprintf("%.60s", key)
		if isEmpty(value) || slices.Contains(applied, key) || slices.Contains(irrelevant, key) {
			continue
		}
		list, details := &ignored, []string(nil)
		if isBinding(key, value) {
			if list, details = &missing, namesIn(value, "binding"); details == nil {
				details = namesIn(value, "name")
			}
		}
		if advice[key] != "" {
			details = append(details, advice[key])
		}
		if details != nil {
			text += " (" + strings.Join(details, ", ") + ")"
		}
		*list = append(*list, text)
	}
	for _, flag := range s.Flags {
		if !slices.Contains(knownFlags, flag) {
			ignored = append(ignored, fmt.Sprintf("the flag %.60s", flag))
		}
	}
	return missing, ignored
}

// flatten replaces the supported tables by their members, with names such as assets.binding.
func flatten(all map[string]any) map[string]any {
	flat := maps.Clone(all)
	for _, key := range tables {
		delete(flat, key)
		list, _ := all[key].([]any)
		for _, item := range append(slices.Clip(list), all[key]) {
			table, _ := item.(map[string]any)
			for member, value := range table {
				flat[key+"."+member] = value
			}
		}
	}
	return flat
}

func isBinding(key string, value any) bool {
	return slices.Contains(essential, key) || key != "previews" && namesIn(value, "binding") != nil
}

// namesIn returns env.NAME for each table within value whose member is NAME.
func namesIn(value any, member string) (names []string) {
	table, _ := value.(map[string]any)
	if name, has := table[member].(string); has {
		return []string{fmt.Sprintf("env.%.64s", name)}
	}
	for _, child := range children(value) {
		names = append(names, namesIn(child, member)...)
	}
	return names
}

// isEmpty reports whether a value sets nothing. Generated configurations list every option.
func isEmpty(value any) bool {
	switch value.(type) {
	case nil, map[string]any, []any:
		return !slices.ContainsFunc(children(value), func(child any) bool { return !isEmpty(child) })
	}
	return false
}

func children(value any) []any {
	list, _ := value.([]any)
	table, _ := value.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(table)) {
		list = append(list, table[key])
	}
	return list
}
