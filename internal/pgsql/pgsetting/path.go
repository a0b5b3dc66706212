package pgsetting

import (
	"slices"
	"strings"
)

// pathNames returns the names in a search path that may be schemas of users.
func pathNames(path string) (names []string) {
	for name := range strings.SplitSeq(path, ",") {
		switch name = strings.Trim(strings.TrimSpace(name), `"`); name {
		case "", "pg_catalog", "pg_temp", "$user":
		default:
			names = append(names, name)
		}
	}
	return names
}

// existing returns the names in a search path that exist in a database whose objects are in namespace.
func existing(path, namespace string) []string {
	return slices.Compact(slices.DeleteFunc(pathNames(path), func(name string) bool {
		return name != namespace && name != "public"
	}))
}

// checkPath accepts a path that has a schema of the database, since PostgreSQL skips those that do
// not exist. It also accepts one without any schema of users, which programs set that qualify every
// name.
func checkPath(path, namespace string) (string, error) {
	if pathNames(path) != nil && len(existing(path, namespace)) == 0 {
		return "", unsupported("search_path", path, "all tables are in the schema "+namespace)
	}
	return path, nil
}

// Schemas returns the schemas of a session's search path, at least one. Names are found with an
// empty path too, so that counts as having all.
func Schemas(settings map[string]string, namespace string) []string {
	path, _ := Value(settings, "search_path")
	if names := existing(path, namespace); len(names) > 0 {
		return names
	}
	return slices.Compact([]string{namespace, "public"})
}
