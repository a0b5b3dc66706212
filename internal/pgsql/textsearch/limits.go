package textsearch

import "trivet/pgsql"

// PostgreSQL's limits.
const (
	maxLexeme    = 2046    // bytes
	maxVector    = 1 << 20 // bytes of lexemes and positions
	maxPosition  = 16383
	maxPositions = 256 // of one lexeme
	maxDistance  = 16384
)

// Limits of one call, which cannot be interrupted.
const (
	maxNodes = 10_000 // of a query
	maxWork  = 1 << 27
)

func fail(state, format string, args ...any) { pgsql.Abort(pgsql.Errorf(state, format, args...)) }

// budget counts the steps of an algorithm that hostile input could make quadratic.
type budget int

func (b *budget) spend(steps int) {
	if *b += budget(steps); *b > maxWork {
		fail("54000", "the text or the query is too complex for text search")
	}
}

// Memory returns an upper bound of the bytes needed to parse a text of the given size, and to print
// the result. The limits of vectors and queries cap it.
func Memory(size int) int { return 96 * min(size, maxVector) }
