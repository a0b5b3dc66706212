package schema

import "trivet/pgsql/syntax"

// HomeView is the view whose definition records [Schema.Home], unless that is public.
const HomeView = "trivet_home"

// homeIn returns the name that the definition of the [HomeView] selects.
func homeIn(definition string) string {
	for t := range syntax.Scan(definition) {
		if t.Kind == syntax.String {
			return t.Value()
		}
	}
	return "public"
}
