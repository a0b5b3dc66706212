package dialect

import (
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
)

// Numbered is a statement whose parameters are all written as $1, $2 and so on.
type Numbered struct {
	SQL string
	// Positional is how many parameters the statement took by position. Those of Names follow.
	Positional int
	Names      []string

	edits []edit
}

// edit records that the rewritten text is longer by growth from end on.
type edit struct{ end, growth int }

// Number rewrites the parameters ?, ?1 and :name, which clients of HTTP use. A ? after an operand
// stays, because it is an operator of jsonb, and so does the colon of an array's slice.
func Number(s *syntax.Statement) Numbered {
	sql := s.Text
	n := Numbered{SQL: sql}
	if !strings.ContainsAny(sql, "?:$") || len(sql) > syntax.MaxSize {
		return n
	}
	found := n.find(s.Tokens())
	var out strings.Builder
	done := 0
	for _, p := range found {
		if p.named {
			p.number += n.Positional
		}
		out.WriteString(sql[done:p.from] + " $" + strconv.Itoa(p.number))
		done = p.to
		n.edits = append(n.edits, edit{out.Len(), out.Len() - done})
	}
	n.SQL = out.String() + sql[done:]
	return n
}

// placeholder is a parameter that must be rewritten.
type placeholder struct {
	from, to, number int
	named            bool
}

func (n *Numbered) find(tokens []syntax.Token) (found []placeholder) {
	s := statement{Tree: &syntax.Tree{Tokens: tokens}}
	numbers := map[string]int{}
	var subscripts []bool // for each open bracket, whether it is not of an ARRAY
	for i, t := range tokens {
		switch next := s.at(i + 1); {
		case t.Is("["):
			subscripts = append(subscripts, !s.at(i-1).Is("ARRAY"))
		case t.Is("]") && len(subscripts) > 0:
			subscripts = subscripts[:len(subscripts)-1]
		case t.Is("?") && !endsOperand(s.at(i-1)), t.Is("?") && s.isOperator(i-1):
			n.Positional++
			found = append(found, placeholder{from: t.Pos, to: t.End(), number: n.Positional})
		case numbered(t):
			number, _ := strconv.Atoi(t.Text[1:]) // the parser refuses one that is too large
			n.Positional = max(n.Positional, min(number, 1<<16))
			if t.Text[0] == '?' {
				found = append(found, placeholder{from: t.Pos, to: t.End(), number: number})
			}
		case t.Is(":") && next.Kind == syntax.Word && next.Pos == t.End() &&
			(len(subscripts) == 0 || !subscripts[len(subscripts)-1]):
			if numbers[next.Text] == 0 {
				n.Names = append(n.Names, next.Text)
				numbers[next.Text] = len(n.Names)
			}
			found = append(found, placeholder{t.Pos, next.End(), numbers[next.Text], true})
		}
	}
	return found
}

// isOperator reports whether token i is jsonb's operator ?.
func (s statement) isOperator(i int) bool { return s.at(i).Is("?") && endsOperand(s.at(i-1)) }

// Origin maps a position in SQL to the position in the original statement.
func (n Numbered) Origin(position int) int {
	for _, e := range slices.Backward(n.edits) {
		if e.end <= position {
			return position - e.growth
		}
	}
	return position
}
