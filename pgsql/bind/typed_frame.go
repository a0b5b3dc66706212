package bind

import (
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// SQLite measures a RANGE frame only in numbers. So the key of such a frame becomes a float, or
// microseconds if it is a time, and so do the offsets.

func isFrameEdge(t syntax.Token) bool { return t.Is("PRECEDING") || t.Is("FOLLOWING") }

// frameKey converts the key of a window if a RANGE frame with an offset follows it.
func (b exactTyping) frameKey(key *syntax.Ordering, v value) value {
	rest := b.tree.Tokens[key.To:]
	measured := false
	for i := 1; i < len(rest) && rest[0].Is("RANGE") && !rest[i].Is(")") && !measured; i++ {
		measured = rest[i].Is("(") || isFrameEdge(rest[i]) && !rest[i-1].Is("UNBOUNDED")
	}

	switch {
	case !measured || v.IsInteger():
		return v
	case v.IsNumber():
		return b.converted(v, float, pgfunc.Explicit)
	case v.IsZoned() && b.zoneSQL() != pgfunc.UTC, !v.IsMoment():
		b.check(key, pgsql.Unsupported("RANGE with an offset for this key", "order by a timestamp"))
	}

	b.Replace(v.node, call("interval_length", call("timestamp_diff", b.sql(v), "'1970-01-01'")))
	return value{Type: bigint, node: v.node}
}

// frameOffset converts a value if it is the offset of a frame.
func (b exactTyping) frameOffset(v value) value {
	if rest := b.tree.Tokens[v.node.Extent().To:]; len(rest) == 0 || !isFrameEdge(rest[0]) {
		return v
	}

	if written, ok := v.constant.(string); ok && v.open && strings.ContainsFunc(written, isLetter) {
		v = b.coerce(v, interval)
	}

	switch v = b.coerce(v, bigint); {
	case v.Is(types.Numeric):
		return b.converted(v, float, pgfunc.Explicit)
	case v.Is(types.Interval):
		span, err := types.ParseSpan(types.String(v.constant))
		if err != nil || span.Months != 0 {
			b.check(v.node, pgsql.Unsupported("this offset of a frame", "give a constant number of days"))
		}
		return b.replaceByConstant(v.node, span.Length(), bigint)
	}
	return v
}

func isLetter(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }
