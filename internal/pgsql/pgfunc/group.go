package pgfunc

import (
	"slices"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
)

// Group computes an aggregate of [Accumulators] for one group of rows or one window.
type Group struct {
	create func() Accumulator
	state  Accumulator // nil after a row has left the frame
	moving bool
	rows   []Args // of the frame
	held   int64  // their size
}

// NewGroup returns an empty group. Rows can leave only a moving one.
func NewGroup(name string, moving bool) *Group {
	return &Group{create: Accumulators[name], state: Accumulators[name](), moving: moving}
}

func sizeOf(row Args) int64 {
	size := 64 * len(row)
	for _, v := range row {
		text, _ := v.(string)
		size += len(text)
	}
	return int64(size)
}

// Add adds a row. take may refuse the memory for keeping it.
func (g *Group) Add(row Args, take func(bytes int64) error) (err error) {
	defer pgsql.Recover(&err)
	if len(row) == 0 {
		fail("42883", "an aggregate needs an argument")
	}
	if g.moving {
		pgsql.Abort(take(sizeOf(row)))
		g.rows, g.held = append(g.rows, row), g.held+sizeOf(row)
	}
	g.accumulate(row)
	return nil
}

// AddSmall is a quicker [Group.Add] for a sum or mean of numerics. It reports whether it has added x.
func (g *Group) AddSmall(x decimal.Small) bool {
	s, ok := g.state.(*decimalSums)
	if !ok || g.moving || s.spreads {
		return false
	}
	sum, ok := s.recent.Add(x)
	if !ok {
		s.settle()
		sum = x
	}
	s.recent = sum
	s.n++
	return true
}

func (g *Group) accumulate(row Args) {
	if g.state != nil && !slices.Contains(row, nil) {
		g.state.Add(row)
	}
}

// RemoveOldest removes the first row of the frame, and returns the memory that this frees.
func (g *Group) RemoveOldest() (bytes int64) {
	if len(g.rows) > 0 {
		bytes = sizeOf(g.rows[0])
		g.rows[0], g.rows, g.held, g.state = nil, g.rows[1:], g.held-bytes, nil
	}
	return bytes
}

// Held returns the memory that has been taken and not freed.
func (g *Group) Held() int64 { return g.held }

// Stale reports whether the result must be computed from all rows of the frame again.
func (g *Group) Stale() bool { return g.state == nil }

// Result returns the aggregate's present value.
func (g *Group) Result() (result any, err error) {
	defer pgsql.Recover(&err)
	if g.Stale() {
		g.state = g.create()
		for _, row := range g.rows {
			g.accumulate(row)
		}
	}
	return g.state.Result(), nil
}
