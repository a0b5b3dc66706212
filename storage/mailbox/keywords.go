package mailbox

import (
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// canonicalKeywords sorts keywords and joins them by spaces. Keywords compare without regard to
// case; the first spelling stays (RFC 9051 section 2.3.2).
func canonicalKeywords(keywords []string) (string, error) {
	if len(keywords) > MaxKeywords {
		return "", engine.Fail("set keywords", engine.KindTooLarge,
			fmt.Sprintf("a message can have at most %d keywords", MaxKeywords))
	}
	for _, k := range keywords {
		if k == "" || len(k) > MaxKeyword ||
			strings.ContainsFunc(k, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
			return "", engine.Fail("set keyword "+engine.Quote(k), engine.KindInvalid,
				fmt.Sprintf("a keyword must have 1 to %d printable characters", MaxKeyword))
		}
	}
	return joinKeywords(slices.Clone(keywords)), nil
}

func joinKeywords(keywords []string) string {
	slices.SortStableFunc(keywords, func(a, b string) int {
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	})
	return strings.Join(slices.CompactFunc(keywords, strings.EqualFold), " ")
}

// functions defines the SQL function trivet_keywords(old, op, given) for the writer. It returns a
// message's keywords after a STORE.
var functions = map[string]*sqlite.FunctionImpl{
	"trivet_keywords": {
		NArgs: 3, Deterministic: true,
		Scalar: func(_ sqlite.Context, args []sqlite.Value) (sqlite.Value, error) {
			return sqlite.TextValue(changeKeywords(args[0].Text(), FlagOp(args[1].Int64()),
				args[2].Text())), nil
		},
	},
}

func changeKeywords(old string, op FlagOp, given string) string {
	has, change := strings.Fields(old), strings.Fields(given)
	switch op {
	case FlagsAdd:
		return joinKeywords(append(has, change...))
	case FlagsRemove:
		return joinKeywords(slices.DeleteFunc(has, func(k string) bool {
			return slices.ContainsFunc(change, func(c string) bool {
				return strings.EqualFold(c, k)
			})
		}))
	}
	return given
}
