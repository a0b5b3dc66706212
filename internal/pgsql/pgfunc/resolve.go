package pgfunc

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/hint"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// Has reports whether the catalogue has a function of that name and kind.
func Has(name string, kind Kind) bool {
	return slices.ContainsFunc(overloads[name], func(o Overload) bool { return o.Kind == kind })
}

// Exists reports whether the catalogue has a function or operator of that name.
func Exists(name string) bool { return overloads[name] != nil }

// Match is an overload with the types that it has for some arguments.
type Match struct {
	Overload
	T types.Type
}

// Param returns the parameter for argument i, with T filled in.
func (m Match) Param(i int) Param { return m.filled(m.Params[min(i, len(m.Params)-1)]) }

// Result returns result i, with T filled in.
func (m Match) Result(i int) Param { return m.filled(m.Results[i]) }

func (m Match) filled(p Param) Param {
	if p.Word == "T" {
		p.Type = m.T
	} else if p.Word == "T[]" {
		p.Type = m.T.Array().Exact()
	}
	return p
}

// Expand returns the SQL of a scalar function for that of its arguments and of the time zone.
func (m Match) Expand(args []string, zone string) string {
	var b strings.Builder
	for rest := m.SQL; ; rest = rest[1:] {
		before, after, found := strings.Cut(rest, "$")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		switch rest = after; rest[0] {
		case '*':
			b.WriteString(strings.Join(args, ", "))
		case 'z':
			b.WriteString(zone)
		case 't':
			b.WriteString(TypeName(m.T))
		default:
			b.WriteString(args[rest[0]-'1'])
		}
	}
}

// Arrays is like [Match.Expand] for a set-returning function. It returns an array for each column.
func (m Match) Arrays(args []string, zone string) (arrays []string) {
	for m.SQL = range strings.SplitSeq(m.SQL, ";") {
		arrays = append(arrays, m.Expand(args, zone))
	}
	return arrays
}

var callMark = lazyregexp.New(`@\w+`)

// ExpandCall returns the SQL of an aggregate or a window function. call returns the call as it was
// written, with its clauses, under another name.
func (m Match) ExpandCall(overWindow bool, call func(name string) string) string {
	return callMark.ReplaceAllStringFunc(m.SQL, func(mark string) string {
		if overWindow && strings.HasPrefix(mark, "@pg_") {
			mark += Moving
		}
		return call(mark[1:])
	})
}

// Resolve chooses the overload for arguments of the given types, as chapter 10 of PostgreSQL's
// manual describes. An unknown type stands for a literal or a parameter that can take any.
func Resolve(name string, args []types.Type) (Match, error) {
	for _, o := range overloads[name] {
		if slices.EqualFunc(o.Params, args, func(p Param, t types.Type) bool {
			return t.Known() && p.Type.OID == t.OID
		}) {
			return Match{Overload: o}, nil
		}
	}
	var found []Match
	for _, o := range overloads[name] {
		if m, ok := o.match(args); ok {
			found = append(found, m)
		}
	}
	name = strings.TrimPrefix(name, ":")
	operator := strings.ContainsAny(name, "+-*/<>=~!@#%^&|?")
	if operator && len(args) == 2 && args[0].Known() != args[1].Known() {
		known := cmp.Or(args[0].OID, args[1].OID)
		found = best(found, func(m Match) int {
			return count(m.Params[0].Type.Is(known) && m.Params[1].Type.Is(known))
		})
	}
	switch found = narrow(found, args); {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Match{}, Mismatch("42725", "is not unique", name, operator, args)
	}
	return Match{}, Mismatch("42883", "does not exist", name, operator, args)
}

// Mismatch returns the error for a call that has no single meaning.
func Mismatch(state, problem, name string, operator bool, args []types.Type) error {
	names := make([]string, len(args))
	for i, t := range args {
		names[i] = cmp.Or(t.Unsized().String(), "unknown")
	}
	err := pgsql.Errorf(state, "function %s(%s) %s", name, strings.Join(names, ", "), problem)
	if operator {
		err.Message = "operator " + problem + ": " +
			strings.Join(slices.Insert(names, len(names)-1, name), " ")
	}
	err.Hint = "check the name, or cast the arguments"
	if !Exists(name) && !types.NamedExactly(name).Known() { // it may construct a missing type
		err.Hint = cmp.Or(hint.Type(name), err.Hint)
	}
	return err
}

func (o Overload) match(args []types.Type) (m Match, ok bool) {
	if len(args) != len(o.Params) && (!o.Variadic || len(args) < len(o.Params)) {
		return m, false
	}
	m.Overload = o
	var alike []types.Type
	generic, nested := false, false
	for i, t := range args {
		switch p := m.Param(i); {
		case p.Word == "T":
			alike, generic = append(alike, t), true
		case p.Word == "T[]" && (t.IsArray() || !t.Known()):
			alike, generic, nested = append(alike, t.Element()), true, true
		case p.Word == "T[]", p.Word == "scalar" && t.IsArray(),
			p.Type.Known() && CastContext(t, p.Type) != Implicit:
			return m, false
		}
	}
	if generic && m.Results[0].Word == "bool" && args[0].Known() && args[1].Known() &&
		args[0].OID != args[1].OID { // the operators that compare arrays convert neither
		return m, false
	} else if generic {
		m.T, ok = Common(alike)
		return m, ok && !(nested && m.T.IsArray())
	}
	return m, true
}

// narrow drops the matches that fit worse than others.
func narrow(found []Match, args []types.Type) []Match {
	score := func(fits func(arg types.Type, p Param) bool) func(Match) int {
		return func(m Match) (sum int) {
			for i, arg := range args {
				sum += count(fits(arg, m.Params[min(i, len(m.Params)-1)]))
			}
			return sum
		}
	}
	found = best(found, score(func(arg types.Type, p Param) bool {
		return arg.Known() && p.Type.Is(arg.OID)
	}))
	found = best(found, score(func(arg types.Type, p Param) bool { // T[] is closer than any
		return arg.IsArray() && p.Word == "T[]"
	}))
	found = best(found, score(func(arg types.Type, p Param) bool {
		return arg.Known() && isPreferred(p.Type) && category(p.Type) == category(arg)
	}))
	for i, arg := range args {
		if !arg.Known() && len(found) > 1 {
			found = narrowUnknown(found, i)
		}
	}
	if i := slices.IndexFunc(args, types.Type.Known); i >= 0 && len(found) > 1 {
		assumed := slices.Repeat(args[i:i+1], len(args))
		found = best(found, func(m Match) int {
			_, ok := m.match(assumed)
			return count(ok)
		})
	}
	// Most databases lack the extension hstore, so its operators must not make others ambiguous.
	return best(found, func(m Match) int { return count(!m.takesHstore()) })
}

// narrowUnknown prefers a string for argument i, and then the preferred type of a sole category.
func narrowUnknown(found []Match, i int) []Match {
	declared := func(m Match) types.Type { return m.Params[min(i, len(m.Params)-1)].Type }
	found = best(found, func(m Match) int { return count(category(declared(m)) == "S") })
	if slices.ContainsFunc(found, func(m Match) bool {
		return category(declared(m)) != category(declared(found[0]))
	}) {
		return found
	}
	return best(found, func(m Match) int { return count(isPreferred(declared(m))) })
}

func best(all []Match, score func(Match) int) (found []Match) {
	if len(all) < 2 {
		return all
	}
	highest := 0
	for _, m := range all {
		if s := score(m); s > highest {
			found, highest = append(found[:0], m), s
		} else if s == highest {
			found = append(found, m)
		}
	}
	return found
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

func category(t types.Type) string { return t.Info().Category }

func isPreferred(t types.Type) bool {
	return t.Is(types.Text, types.Float8, types.Timestamptz, types.Interval, types.Bool, types.Inet, types.Varbit)
}

// Common returns the type, without a size, to which CASE or UNION converts values of these types.
// It is text if all are unknown.
func Common(all []types.Type) (common types.Type, ok bool) {
	for _, t := range all {
		if !common.Known() || t.Known() && category(t) == category(common) &&
			CastContext(common, t) == Implicit && CastContext(t, common) != Implicit {
			common = t
		}
	}
	common.OID = cmp.Or(common.OID, types.Text)
	common = common.Unsized().Exact()
	return common, !slices.ContainsFunc(all, func(t types.Type) bool {
		return t.Known() && (category(t) != category(common) || CastContext(t, common) != Implicit)
	})
}

// Compared returns the type in which values of these types are compared.
func Compared(all []types.Type) (types.Type, bool) {
	has := func(oids ...types.OID) bool {
		return slices.ContainsFunc(all, func(t types.Type) bool { return t.Is(oids...) })
	}
	common, ok := Common(all)
	switch {
	case common.Is(types.Float4) && has(types.Int2, types.Int4, types.Int8, types.Numeric):
		common.OID = types.Float8
	case common.Is(types.CIDR):
		common.OID = types.Inet
	case has(types.Time) && has(types.Interval):
		return types.Of(types.Interval).Exact(), true
	case category(common) == "S" && has(types.Char) && !has(types.Text):
		common.OID = types.Char
	case common.IsText():
		common.OID = types.Text
	}
	return common, ok && !common.Is(types.JSON) && !common.Element().Is(types.JSON)
}
