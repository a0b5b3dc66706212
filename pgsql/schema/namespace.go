package schema

import "trivet/pgsql/syntax"

// NamespaceView is the view whose definition records [Schema.Namespace], unless that is public.
const NamespaceView = "trivet_namespace"

// namespaceIn returns the name that the definition of the [NamespaceView] selects.
func namespaceIn(definition string) string {
	for t := range syntax.Scan(definition) {
		if t.Kind == syntax.String {
			return t.Value()
		}
	}
	return "public"
}
