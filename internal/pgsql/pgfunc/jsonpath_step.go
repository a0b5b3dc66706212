package pgfunc

import (
	"math"
	"strconv"
	"strings"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// pathStep is an accessor, a filter or a method. It passes on what it makes of one item.
type pathStep func(s pathScope, d document, emit func(document))

func constantPath(d document) pathExpr {
	return func(_ pathScope, emit func(document)) { emit(d) }
}

// then applies a step to each item.
func (x pathExpr) then(step pathStep) pathExpr {
	return func(s pathScope, emit func(document)) {
		x(s, func(d document) {
			s.spend(len(d))
			step(s, d, emit)
		})
	}
}

// unwrapped replaces arrays by their elements in lax mode.
func (x pathExpr) unwrapped() pathExpr {
	return x.then(func(s pathScope, d document, emit func(document)) {
		if s.lax {
			allElements(s, d, emit)
		} else {
			emit(d)
		}
	})
}

// eachChild passes on the elements of an array, or the values of an object.
func (d document) eachChild(emit func(document)) {
	if !d.is('[') && !d.is('{') {
		return
	}
	isKey := d.is('{')
	for item := range types.JSONItems(string(d)) {
		if !isKey {
			emit(document(item))
		}
		isKey = d.is('{') && !isKey
	}
}

func allElements(s pathScope, d document, emit func(document)) {
	switch {
	case d.is('['):
		d.eachChild(emit)
	case s.lax:
		emit(d)
	default:
		s.mismatch("22039", "jsonpath wildcard array accessor can only be applied to an array")
	}
}

func allMembers(s pathScope, d document, emit func(document)) {
	if d.is('{') {
		d.eachChild(emit)
	} else {
		s.mismatch("2203C", "jsonpath wildcard member accessor can only be applied to an object")
	}
}

func descendants(s pathScope, d document, emit func(document)) {
	s.spend(len(d))
	emit(d)
	d.eachChild(func(child document) { descendants(s, child, emit) })
}

func memberStep(key string) pathStep {
	return func(s pathScope, d document, emit func(document)) {
		if value := d.member(key); value != "" {
			emit(value)
		} else {
			s.mismatch("2203A", "JSON %s does not contain key %q", d.kind(), key)
		}
	}
}

// subscriptStep selects ranges of elements, each given by its first and last index.
func subscriptStep(ranges [][2]pathExpr) pathStep {
	return func(s pathScope, d document, emit func(document)) {
		if !d.is('[') && !s.lax {
			s.mismatch("22039", "jsonpath array accessor can only be applied to an array")
			return
		}
		elements := d.asList()
		s.last = len(elements) - 1
		for _, r := range ranges {
			from, to := s.index(r[0]), s.index(r[1])
			if from < 0 || from > to || to > s.last {
				s.mismatch("22033", "jsonpath array subscript is out of bounds")
			}
			for i := max(from, 0); i <= min(to, s.last); i++ {
				emit(elements[i])
			}
		}
	}
}

func (s pathScope) index(x pathExpr) int {
	n, fits := s.number(x, "22033").Trunc(0).Int()
	if !fits || n != int64(int32(n)) {
		fail("22033", "jsonpath array subscript is out of integer range")
	}
	return int(n)
}

// number returns the only item of an expression, or fails with state.
func (s pathScope) number(x pathExpr, state string) decimal.Number {
	items := pgsql.Must(s.try(x))
	if len(items) != 1 {
		fail(state, "jsonpath needs a single numeric value here, but has %d values", len(items))
	}
	return items[0].number(state)
}

func (d document) number(state string) decimal.Number {
	if d.kind() != "number" {
		fail(state, "jsonpath needs a numeric value here, but has a JSON %s", d.kind())
	}
	return pgsql.Must(decimal.Parse(string(d)))
}

var pathOperators = map[string]func(x, y decimal.Number) decimal.Number{
	"+": decimal.Number.Add, "-": decimal.Number.Sub, "*": decimal.Number.Mul, "/": decimal.Number.Quo,
	"%": decimal.Number.Mod,
}

func arithmeticPath(x pathExpr, operator string, y pathExpr) pathExpr {
	x, y = x.unwrapped(), y.unwrapped()
	return func(s pathScope, emit func(document)) {
		emit(document(pathOperators[operator](s.number(x, "22038"), s.number(y, "22038")).String()))
	}
}

func numberStep(state string, f func(decimal.Number) decimal.Number) pathStep {
	return func(_ pathScope, d document, emit func(document)) { emit(document(f(d.number(state)).String())) }
}

// numberMethods are the methods that unwrap arrays.
var numberMethods = map[string]pathStep{
	"abs": numberStep("22036", decimal.Number.Abs), "floor": numberStep("22036", decimal.Number.Floor),
	"ceiling": numberStep("22036", decimal.Number.Ceil), "double": doubleMethod,
}

func doubleMethod(_ pathScope, d document, emit func(document)) {
	f, err := strconv.ParseFloat(strings.TrimSpace(types.String(d.text())), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		fail("22036", "%.40s is not a valid double precision number", d)
	}
	if d.is('"') {
		d = document(decimal.FromFloat(f, 15).String())
	}
	emit(d)
}

func typeMethod(_ pathScope, d document, emit func(document)) { emit(document(`"` + d.kind() + `"`)) }

func sizeMethod(s pathScope, d document, emit func(document)) {
	if d.is('[') || s.lax {
		emit(document(strconv.Itoa(len(d.asList()))))
	} else {
		s.mismatch("22039", "jsonpath item method .size() can only be applied to an array")
	}
}

// The only item of a predicate is one of these.
const (
	isTrue    document = "true"
	isFalse   document = "false"
	isUnknown document = "null"
)

var negations = map[document]document{isTrue: isFalse, isFalse: isTrue, isUnknown: isUnknown}

func truthOf(holds bool) document { return document(strconv.FormatBool(holds)) }

func (s pathScope) test(predicate pathExpr) (truth document) {
	predicate(s, func(d document) { truth = d })
	return truth
}

func filterStep(predicate pathExpr) pathStep {
	return func(s pathScope, d document, emit func(document)) {
		s.current = d
		if s.test(predicate) == isTrue {
			emit(d)
		}
	}
}

// junction returns x && y if decisive is false, and x || y if it is true.
func junction(x, y pathExpr, decisive document) pathExpr {
	return x.then(func(s pathScope, truth document, emit func(document)) {
		if truth != decisive {
			if other := s.test(y); other != negations[decisive] {
				truth = other
			}
		}
		emit(truth)
	})
}

func existsPath(x pathExpr) pathExpr {
	return func(s pathScope, emit func(document)) {
		items, err := s.try(x)
		if err != nil && (!s.lax || items == nil) {
			emit(isUnknown)
		} else {
			emit(truthOf(items != nil))
		}
	}
}

// anyPair returns a predicate that holds if some pair of the operands' items passes a test.
func anyPair(x, y pathExpr, test func(a, b document) document) pathExpr {
	return func(s pathScope, emit func(document)) {
		left, errLeft := s.try(x)
		right, errRight := s.try(y)
		holds, unknown := false, false
		for _, a := range left {
			for _, b := range right {
				s.spend(len(a) + len(b))
				truth := test(a, b)
				holds = holds || truth == isTrue
				unknown = unknown || truth == isUnknown
			}
		}
		if errLeft != nil || errRight != nil || unknown && !(s.lax && holds) {
			emit(isUnknown)
		} else {
			emit(truthOf(holds))
		}
	}
}

// comparing returns the test for an operator such as <=.
func comparing(operator string) func(a, b document) document {
	operator = strings.Replace(operator, "!=", "<>", 1)
	return func(a, b document) document {
		order := strings.Compare
		switch {
		case (a == "null") != (b == "null"):
			return truthOf(operator == "<>")
		case a.kind() != b.kind(), a.is('['), a.is('{'):
			return isUnknown
		case a.kind() == "number":
			order = decimal.Compare
		}
		sign := order(types.String(a.text()), types.String(b.text()))
		return truthOf(strings.IndexByte(operator, "<=>"[1+max(min(sign, 1), -1)]) >= 0)
	}
}

// ofStrings returns a test that is unknown unless both items are strings.
func ofStrings(test func(a, b string) bool) func(a, b document) document {
	return func(a, b document) document {
		if !a.is('"') || !b.is('"') {
			return isUnknown
		}
		return truthOf(test(types.JSONText(string(a)), types.JSONText(string(b))))
	}
}
