package textsearch

import (
	"iter"
	"strconv"
	"strings"
)

// Operator is the kind of a query's node. The values are those of PostgreSQL's binary form.
type Operator uint8

// The operators.
const (
	operand Operator = iota
	Not
	And
	Or
	Phrase
)

// precedence gives how tightly each operator binds.
var precedence = [...]int{Or: 1, And: 2, Phrase: 3, Not: 4, operand: 5}

// Query is a tsquery. nil is the empty query, which matches nothing.
type Query struct {
	op          Operator
	left, right *Query // Not has only right
	distance    int    // of Phrase
	size        int    // the number of nodes below this one

	lexeme  string // "" stands for a stop word until the query is complete
	prefix  bool
	weights uint8 // a bit for each weight that it matches; 0: all
}

// Combine applies an operator. An empty operand is left out, and Not has only the right one.
func Combine(op Operator, left, right *Query, distance int) *Query {
	switch {
	case distance < 0 || distance > maxDistance:
		fail("22023", "distance in phrase operator must be between 0 and %d", maxDistance)
	case right == nil:
		return left
	case left == nil && op != Not:
		return right
	case left.Nodes()+right.Nodes() >= maxNodes:
		fail("54001", "a text search query has at most %d parts", maxNodes)
	}
	if op != Phrase {
		distance = 0
	}
	return &Query{op: op, left: left, right: right, distance: distance,
		size: left.Nodes() + right.Nodes()}
}

// Nodes returns the number of lexemes and operators.
func (q *Query) Nodes() int {
	if q == nil {
		return 0
	}
	return q.size + 1
}

// operands yields the lexemes of a query.
func (q *Query) operands() iter.Seq[*Query] {
	return func(yield func(*Query) bool) { q.walk(yield) }
}

func (q *Query) walk(yield func(*Query) bool) bool {
	if q == nil || q.op == operand {
		return q == nil || yield(q)
	}
	return q.left.walk(yield) && q.right.walk(yield)
}

// covers reports whether an operand stands for a lexeme.
func (q *Query) covers(lexeme string) bool {
	return lexeme == q.lexeme || q.prefix && strings.HasPrefix(lexeme, q.lexeme)
}

// accepts reports whether an operand matches the weight of a position.
func (q *Query) accepts(p Position) bool { return q.weights == 0 || q.weights&(1<<p.weight()) != 0 }

// Contains reports whether q has all lexemes of other.
func (q *Query) Contains(other *Query) bool {
	has := map[string]bool{}
	for o := range q.operands() {
		has[o.lexeme] = true
	}
	return other.walk(func(o *Query) bool { return has[o.lexeme] })
}

// String returns the text form.
func (q *Query) String() string {
	var out strings.Builder
	if q != nil {
		q.write(&out, 0)
	}
	return out.String()
}

// write writes a query, in parentheses if it binds less tightly than least.
func (q *Query) write(out *strings.Builder, least int) {
	own := precedence[q.op]
	if own < least {
		out.WriteString("( ")
		defer out.WriteString(" )")
	}
	if q.op == operand {
		out.WriteString(quoted(q.lexeme) + q.modifiers())
		return
	} else if q.op != Not {
		q.left.write(out, own)
	}
	out.WriteString(q.symbol())
	if q.op == Phrase {
		own++
	}
	q.right.write(out, own)
}

func (q *Query) symbol() string {
	if q.op == Phrase && q.distance != 1 {
		return " <" + strconv.Itoa(q.distance) + "> "
	}
	return [...]string{Not: "!", And: " & ", Or: " | ", Phrase: " <-> "}[q.op]
}

func (q *Query) modifiers() (text string) {
	if q.prefix {
		text = "*"
	}
	for weight := len(weightLetters) - 1; weight >= 0; weight-- {
		if q.weights&(1<<weight) != 0 {
			text += weightLetters[weight : weight+1]
		}
	}
	if text == "" {
		return ""
	}
	return ":" + text
}

// withoutStopWords removes the stop words from a query. Within phrases they leave gaps: before and
// after are those at the ends of the result.
func (q *Query) withoutStopWords() (rest *Query, before, after int) {
	switch {
	case q == nil || q.op == operand && q.lexeme == "":
		return nil, 0, 0
	case q.op == operand:
		return q, 0, 0
	}
	left, leftBefore, leftAfter := q.left.withoutStopWords()
	right, rightBefore, rightAfter := q.right.withoutStopWords()
	gap := leftAfter + q.distance + rightBefore
	switch rest = Combine(q.op, left, right, min(gap, maxDistance)); {
	case q.op == Phrase && rest == nil:
		return nil, gap, gap
	case q.op == Phrase && left == nil:
		return rest, gap, rightAfter
	case q.op == Phrase && right == nil:
		return rest, leftBefore, gap
	case q.op == Phrase:
		return rest, leftBefore, rightAfter
	case rest == nil:
		return nil, max(leftBefore, rightBefore), max(leftBefore, rightBefore)
	case left == nil:
		return rest, rightBefore, rightAfter
	case right == nil:
		return rest, leftBefore, leftAfter
	}
	return rest, 0, 0
}

// Term is a lexeme of a query, or the beginning of one.
type Term struct {
	Lexeme string
	Prefix bool
}

// Required returns lists of terms. A vector that matches has a term of each list.
func (q *Query) Required() [][]Term {
	switch {
	case q == nil:
		return [][]Term{nil}
	case q.op == operand:
		return [][]Term{{{q.lexeme, q.prefix}}}
	case q.op == Not:
		return nil
	}
	left, right := q.left.Required(), q.right.Required()
	switch {
	case q.op != Or:
		return append(left, right...)
	case left == nil || right == nil:
		return nil
	}
	return [][]Term{append(left[0], right[0]...)}
}
