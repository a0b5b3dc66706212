package pgfunc

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

var (
	pathToken = lazyregexp.New(`\$?"(?:\\.|[^"\\])*"|(?:\d*\.)?\d+(?:[eE][-+]?\d+)?|\$?[\pL\d_]+|[=!<>]=|<>|&&|\|\||\*\*|\S`)
	pathWord  = lazyregexp.New(`^[\pL_]`)
	// pathLevels lists the binary operators, from the loosest.
	pathLevels = [][]string{{"||"}, {"&&"}, {"==", "!=", "<>", "<", "<=", ">", ">=", "starts", "like_regex"},
		{"+", "-"}, {"*", "/", "%"}}
)

// pathParser compiles a path.
type pathParser struct {
	tokens              []string // the unread ones, and then ""
	filters, subscripts int      // the enclosing ones
}

// pathTerm is an expression or a predicate. Neither can stand for the other as an operand.
type pathTerm struct {
	pathExpr
	isPredicate bool
}

func compilePath(text string) (_ pathExpr, lax bool) {
	bound(len(text), maxFormat)
	p := &pathParser{tokens: append(pathToken.FindAllString(text, -1), "")}
	lax = p.accept("lax") || !p.accept("strict")
	path := p.binary(0)
	p.require(len(p.tokens) == 1)
	return path.pathExpr, lax
}

func (p *pathParser) require(holds bool) {
	if !holds {
		fail("42601", "syntax error at or near %.40q of jsonpath input", p.tokens[0])
	}
}

func (p *pathParser) next() string {
	token := p.tokens[0]
	p.require(token != "")
	p.tokens = p.tokens[1:]
	return token
}

func (p *pathParser) accept(token string) bool {
	found := strings.EqualFold(p.tokens[0], token)
	if found {
		p.next()
	}
	return found
}

func (p *pathParser) expect(token string) { p.require(p.accept(token)) }

func (p *pathParser) value(t pathTerm) pathExpr {
	p.require(!t.isPredicate)
	return t.pathExpr
}

func (p *pathParser) predicate(t pathTerm) pathExpr {
	p.require(t.isPredicate)
	return t.pathExpr
}

// unquote returns the text of a string or a word.
func (p *pathParser) unquote(token string) string {
	if pathWord.MatchString(token) {
		return token
	}
	p.require(token[0] == '"' && json.Valid([]byte(token)))
	return types.JSONText(token)
}

func (p *pathParser) binary(level int) pathTerm {
	if level == len(pathLevels) {
		return p.unary()
	}
	x := p.binary(level + 1)
	for slices.Contains(pathLevels[level], strings.ToLower(p.tokens[0])) {
		operator := strings.ToLower(p.next())
		x = pathTerm{p.operation(x, operator, level+1), pathOperators[operator] == nil}
	}
	return x
}

// operation reads what follows a binary operator.
func (p *pathParser) operation(x pathTerm, operator string, level int) pathExpr {
	switch operator {
	case "&&", "||":
		return junction(p.predicate(x), p.predicate(p.binary(level)), truthOf(operator == "||"))
	case "+", "-", "*", "/", "%":
		return arithmeticPath(p.value(x), operator, p.value(p.binary(level)))
	case "starts":
		p.expect("with")
		return anyPair(p.value(x).unwrapped(), p.atom(), ofStrings(strings.HasPrefix))
	case "like_regex":
		return p.likeRegex(p.value(x).unwrapped())
	}
	return anyPair(p.value(x).unwrapped(), p.value(p.binary(level)).unwrapped(), comparing(operator))
}

func (p *pathParser) likeRegex(x pathExpr) pathExpr {
	source, flags := p.unquote(p.next()), ""
	if p.accept("flag") {
		flags = p.unquote(p.next())
		p.require(strings.Trim(flags, "ismq") == "")
	}
	options := strings.ReplaceAll(flags, "m", "w") // as regexp_like names them
	if !strings.Contains(flags, "s") {
		options += "p"
	}
	pattern := Args{nil, source, options}.pattern(2, "")
	x = x.then(func(s pathScope, d document, emit func(document)) {
		s.spend(pattern.Cost * len(d))
		emit(d)
	})
	return anyPair(x, constantPath(`""`), ofStrings(func(text, _ string) bool { return pattern.forText(text).MatchString(text) }))
}

func (p *pathParser) unary() pathTerm {
	switch {
	case p.accept("!"):
		return p.mapTruth(p.unary(), func(truth document) document { return negations[truth] })
	case p.accept("-"):
		return p.signed(decimal.Number.Neg)
	case p.accept("+"):
		return p.signed(func(n decimal.Number) decimal.Number { return n })
	case p.accept("exists"):
		return pathTerm{existsPath(p.value(p.enclosed())), true}
	case p.tokens[0] != "(":
		return p.accessors(pathTerm{pathExpr: p.atom()})
	}
	x := p.enclosed()
	if p.accept("is") {
		p.expect("unknown")
		return p.mapTruth(x, func(truth document) document { return truthOf(truth == isUnknown) })
	}
	return p.accessors(x)
}

func (p *pathParser) signed(sign func(decimal.Number) decimal.Number) pathTerm {
	return pathTerm{pathExpr: p.value(p.unary()).unwrapped().then(numberStep("2203B", sign))}
}

func (p *pathParser) mapTruth(x pathTerm, f func(document) document) pathTerm {
	step := func(_ pathScope, truth document, emit func(document)) { emit(f(truth)) }
	return pathTerm{p.predicate(x).then(step), true}
}

func (p *pathParser) enclosed() pathTerm {
	p.expect("(")
	x := p.binary(0)
	p.expect(")")
	return x
}

func (p *pathParser) atom() pathExpr {
	token := p.next()
	switch {
	case token == "$":
		return func(s pathScope, emit func(document)) { emit(s.root) }
	case token == "@" && p.filters > 0:
		return func(s pathScope, emit func(document)) { emit(s.current) }
	case strings.EqualFold(token, "last") && p.subscripts > 0:
		return func(s pathScope, emit func(document)) { emit(document(strconv.Itoa(s.last))) }
	case token[0] == '$':
		return variablePath(p.unquote(token[1:]))
	case token[0] == '.': // JSON needs a digit before the point
		token = "0" + token
	}
	p.require(json.Valid([]byte(token)))
	return constantPath(document(types.String(document(token).normalised())))
}

func variablePath(name string) pathExpr {
	return func(s pathScope, emit func(document)) {
		s.spend(len(s.variables))
		value := s.variables.member(name)
		if value == "" {
			fail("42704", "could not find jsonpath variable %q", name)
		}
		emit(value)
	}
}

// accessors reads the steps that follow x.
func (p *pathParser) accessors(x pathTerm) pathTerm {
	for {
		switch {
		case p.accept("?"):
			p.filters++
			x.pathExpr = x.unwrapped().then(filterStep(p.predicate(p.enclosed())))
			p.filters--
		case p.accept("["):
			x.pathExpr = x.then(p.subscript())
			p.expect("]")
		case !p.accept("."):
			return x
		case p.accept("**"):
			x.pathExpr = p.afterDescent(x.then(descendants))
		default:
			x.pathExpr = p.member(x.pathExpr)
		}
		x.isPredicate = false
	}
}

// afterDescent reads the steps after .**, which ignore mismatches even in strict mode.
func (p *pathParser) afterDescent(x pathExpr) pathExpr {
	if p.accept("{") {
		pgsql.Abort(pgsql.Unsupported("a level after .** in a jsonpath", "write .* for each level"))
	}
	var item document
	rest := p.accessors(pathTerm{pathExpr: func(_ pathScope, emit func(document)) { emit(item) }})
	return x.then(func(s pathScope, d document, emit func(document)) {
		item = d
		s.tolerant = true
		rest.pathExpr(s, emit)
	})
}

// member reads the key or the method after a dot.
func (p *pathParser) member(x pathExpr) pathExpr {
	if p.accept("*") {
		return x.unwrapped().then(allMembers)
	}
	name := p.unquote(p.next())
	if !p.accept("(") {
		return x.unwrapped().then(memberStep(name))
	}
	switch name := strings.ToLower(name); {
	case name == "type":
		x = x.then(typeMethod)
	case name == "size":
		x = x.then(sizeMethod)
	case numberMethods[name] != nil:
		x = x.unwrapped().then(numberMethods[name])
	default:
		pgsql.Abort(pgsql.Unsupported("the jsonpath method ."+name+"()", "select the items, and process them in SQL"))
	}
	p.expect(")")
	return x
}

func (p *pathParser) subscript() pathStep {
	if p.accept("*") {
		return allElements
	}
	p.subscripts++
	var ranges [][2]pathExpr
	for more := true; more; more = p.accept(",") {
		from := p.value(p.binary(0))
		to := from
		if p.accept("to") {
			to = p.value(p.binary(0))
		}
		ranges = append(ranges, [2]pathExpr{from, to})
	}
	p.subscripts--
	return subscriptStep(ranges)
}
