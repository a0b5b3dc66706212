package builtin

import (
	"strings"

	"trivet/internal/pgsql/pgfunc"
)

// exact holds the functions of package pgfunc, which work on the exact stored forms.
var exact = func() map[string]Function {
	all := map[string]Function{}
	for name, body := range pgfunc.Bodies {
		arrow := "->"
		if body.Nulls {
			arrow = "=>"
		}
		signature := strings.Join(body.Params, " ") + " " + arrow + " any"
		all[name] = Function{Signature(signature), func(a Args) any { return body.Call(pgfunc.Args(a)) }}
	}
	return all
}()

// exactRate returns the rate for a parameter of a function in exact. Those read documents as text.
func exactRate(param string) rate {
	switch {
	case strings.HasPrefix(param, "json"), strings.HasPrefix(param, "document"):
		return rate{perByte: 12, perElement: 160, perEscape: 20}
	case strings.Contains(param, "[]"):
		return setRate
	}
	return rate{perByte: 12}
}
