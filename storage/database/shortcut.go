package database

import (
	"math"
	"strings"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/decimal"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/storage/cvalue"
)

// An ordinary call copies its arguments, reserves memory and reads the clock. For arithmetic that costs
// several times as much as the work itself.

// shortcut computes a function on SQLite's own values, if that is quick and cannot fail. It reports whether
// it has set the result.
type shortcut func(tls *libc.TLS, result uintptr, args []uintptr) bool

var shortcuts = map[string]shortcut{
	"plus_numeric_numeric":  onSmallNumbers(decimal.Small.Add),
	"minus_numeric_numeric": onSmallNumbers(decimal.Small.Sub),
	"star_numeric_numeric":  onSmallNumbers(decimal.Small.Mul),
	"checked_int4":          integerUpTo(math.MaxInt32),
	"checked_int8":          integerUpTo(math.MaxInt64),
	"like_text_text_text":   shortLike,
}

func smallNumber(tls *libc.TLS, value uintptr) (decimal.Small, bool) {
	text, _ := cvalue.ShortText(tls, value)
	return decimal.ParseSmall(text)
}

func onSmallNumbers(operation func(x, y decimal.Small) (decimal.Small, bool)) shortcut {
	return func(tls *libc.TLS, result uintptr, args []uintptr) bool {
		if len(args) != 2 {
			return false
		}

		x, smallX := smallNumber(tls, args[0])
		y, smallY := smallNumber(tls, args[1])
		if !smallX || !smallY {
			return false
		}

		z, ok := operation(x, y)
		if ok {
			var buffer [32]byte
			cvalue.SetShortText(tls, result, z.Append(buffer[:0]))
		}
		return ok
	}
}

func integerUpTo(limit int64) shortcut {
	return func(tls *libc.TLS, result uintptr, args []uintptr) bool {
		if len(args) != 1 || lib.Xsqlite3_value_type(tls, args[0]) != lib.SQLITE_INTEGER {
			return false
		}

		n := lib.Xsqlite3_value_int64(tls, args[0])
		if n < -limit || n > limit {
			return false
		}

		lib.Xsqlite3_result_int64(tls, result, n)
		return true
	}
}

func shortLike(tls *libc.TLS, result uintptr, args []uintptr) bool {
	if len(args) != 3 {
		return false
	}

	text, shortText := cvalue.ShortText(tls, args[0])
	pattern, shortPattern := cvalue.ShortText(tls, args[1])
	escape, _ := cvalue.ShortText(tls, args[2])
	if !shortText || !shortPattern || escape != `\` || strings.Contains(pattern, escape) {
		return false
	}

	lib.Xsqlite3_result_int(tls, result, libc.Bool32(pgfunc.Like(text, pattern)))
	return true
}

// addsSmall adds a row to a sum of numerics, if it is one small number.
func addsSmall(tls *libc.TLS, g *pgfunc.Group, args []uintptr) bool {
	if len(args) != 1 {
		return false
	}
	x, ok := smallNumber(tls, args[0])
	return ok && g.AddSmall(x)
}
