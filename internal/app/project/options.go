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
		site.bucket triggers.crons assets.directory assets.binding assets.html_handling
		assets.not_found_handling assets.run_worker_first kv_namespaces.binding kv_namespaces.id
		r2_buckets.binding r2_buckets.bucket_name d1_databases.binding d1_databases.database_id
		d1_databases.database_name d1_databases.migrations_dir d1_databases.migrations_pattern`)
	tables = strings.Fields("assets site build triggers queues kv_namespaces r2_buckets d1_databases")
	// irrelevant lists the options that concern only wrangler itself, or ask for what always happens.
	irrelevant = strings.Fields(`$schema name account_id dev send_metrics keep_vars upload_source_maps
		configPath userConfigPath topLevelName definedEnvironments targetEnvironment legacy_env
		python_modules build.watch_dir build.cwd`)
	// services lists the options with bindings that are not recognised by their member "binding".
	services = strings.Fields(`durable_objects send_email ratelimits containers unsafe logfwdr
		wasm_modules text_blobs data_blobs connect`)
	// exposing lists the unsupported options that cannot be ignored, because that could publish files.
	exposing = strings.Fields(`site.include site.exclude assets.base_path assets.serve_directly
		assets.experimental_serve_directly`)
)

// knownFlags lists the compatibility flags that are applied, or ask for what always happens.
var knownFlags = []string{navigationOn, navigationOff, "nodejs_compat", "nodejs_compat_v2",
	"nodejs_als", "nodejs_compat_populate_process_env", "global_fetch_strictly_public"}

var advice = map[string]string{
	"queues.consumers": "the queue handler never runs",
	"send_email":       "use env.MAIL",
	"build.command":    "run it before you deploy",
	"limits":           "see 'trivet site set --limit'",
	"secrets":          "see 'trivet site set --secret'",
	"addresses":        "see 'trivet site set --inbox'",
	"route":            "see 'trivet site configure --host'",
	"routes":           "see 'trivet site configure --host'",
}

// unsupported describes the bindings that Trivet lacks, and the options that have no effect.
func (s section) unsupported() (missing, ignored []string) {
	options := flatten(s.all)
	for _, key := range slices.Sorted(maps.Keys(options)) {
		value, text := options[key], fmt.Sprintf("%.60s", key)
		if isEmpty(value) || slices.Contains(applied, key) || slices.Contains(irrelevant, key) {
			continue
		}
		list, details := &ignored, []string(nil)
		if isBinding(key, value) {
			list = &missing
			for _, name := range bindingsOf(key, value) {
				details = append(details, fmt.Sprintf("env.%.64s", name))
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

// flatten replaces the options in [tables] by their members, with names such as assets.binding.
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

// isUnderstood reports whether Trivet knows what an option means, even if it does not apply it.
func isUnderstood(key string, value any) bool {
	return slices.Contains(applied, key) || slices.Contains(irrelevant, key) || advice[key] != "" || isBinding(key, value)
}

func isBinding(key string, value any) bool {
	return slices.Contains(services, key) || key != "previews" && namesIn(value, "binding") != nil
}

// bindingsOf returns the names that an option adds to env.
func bindingsOf(key string, value any) []string {
	switch key {
	case "durable_objects", "send_email", "ratelimits", "unsafe", "logfwdr":
		return namesIn(value, "name")
	case "wasm_modules", "text_blobs", "data_blobs":
		table, _ := value.(map[string]any)
		return slices.Sorted(maps.Keys(table))
	}
	return namesIn(value, "binding")
}

// missingBindings returns the names of the bindings to services that Trivet lacks.
func (s section) missingBindings() (names []string) {
	for key, value := range flatten(s.all) {
		if !slices.Contains(applied, key) && isBinding(key, value) {
			names = append(names, bindingsOf(key, value)...)
		}
	}
	slices.Sort(names)
	return names
}

// refusal names an option that prevents a deployment, or returns "".
func (s section) refusal() string {
	options := flatten(s.all)
	for _, key := range exposing {
		if !isEmpty(options[key]) {
			return "Trivet does not support " + key + "; choose what is served with .assetsignore " +
				"and assets.run_worker_first"
		}
	}
	return ""
}

// namesIn returns a member of each table within value that has it.
func namesIn(value any, member string) (names []string) {
	table, _ := value.(map[string]any)
	if name, has := table[member].(string); has {
		return []string{name}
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
