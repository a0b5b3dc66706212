package pgsetting

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"trivet/pgsql"
)

func invalid(name, value string) error {
	return pgsql.Errorf("22023", "invalid value for parameter %q: %.60q", name, value)
}

func unsupported(name, value, hint string) error {
	return pgsql.Unsupported(fmt.Sprintf("%s = %.60q", name, value), hint)
}

func unchangeable(name, _ string) (string, error) {
	return "", pgsql.Errorf("55P02", "parameter %q cannot be changed", name)
}

func boolean(name, value string) (string, error) {
	switch strings.ToLower(value) {
	case "on", "true", "t", "yes", "y", "1":
		return "on", nil
	case "off", "false", "f", "no", "n", "0":
		return "off", nil
	}
	return "", pgsql.Errorf("22023", "parameter %q requires a Boolean value", name)
}

// only returns the checker of a Boolean parameter of which one value is honoured.
func only(honoured, hint string) checker {
	return func(name, value string) (string, error) {
		value, err := boolean(name, value)
		if err == nil && value != honoured {
			err = unsupported(name, value, hint)
		}
		return value, err
	}
}

// oneOf returns the checker of a parameter whose values are words. others are those that only
// PostgreSQL has; "*" stands for any but the empty one.
func oneOf(honoured, others, hint string) checker {
	return func(name, value string) (string, error) {
		for word := range strings.FieldsSeq(honoured) {
			if strings.EqualFold(word, value) {
				return word, nil
			}
		}
		switch {
		case others == "*" && value == "":
			return "", nil
		case others == "*", slices.Contains(strings.Fields(others), strings.ToLower(value)):
			return "", unsupported(name, value, hint)
		}
		return "", invalid(name, value)
	}
}

func encoding(name, value string) (string, error) {
	switch strings.ToLower(strings.NewReplacer("-", "", "_", "", "'", "").Replace(value)) {
	case "utf8", "unicode":
		return "UTF8", nil
	case "sqlascii": // asks for no conversion
		return "SQL_ASCII", nil
	}
	return "", unsupported(name, value, utf8Hint)
}

func locale(name, value string) (string, error) {
	language, _, _ := strings.Cut(value, ".")
	if !slices.Contains([]string{"", "C", "POSIX", "en_US"}, language) {
		return "", unsupported(name, value, "use the locale C")
	}
	return value, nil
}

func textSearch(name, value string) (string, error) {
	if strings.TrimPrefix(strings.ToLower(value), "pg_catalog.") != "english" {
		return "", unsupported(name, value, "pass the configuration to each function")
	}
	return "pg_catalog.english", nil
}

func dateStyle(name, value string) (string, error) {
	order := "MDY"
	for word := range strings.SplitSeq(strings.ToUpper(value), ",") {
		switch strings.TrimSpace(word) {
		case "ISO", "MDY", "US", "NONEURO", "NONEUROPEAN", "DEFAULT":
		case "YMD":
			order = "YMD"
		case "DMY", "EURO", "EUROPEAN":
			order = "DMY"
		case "SQL", "POSTGRES", "GERMAN":
			return "", unsupported(name, value, "use ISO, and to_char() or to_date() for other forms")
		default:
			return "", invalid(name, value)
		}
	}
	return "ISO, " + order, nil
}

func floatDigits(name, value string) (string, error) {
	switch n, err := strconv.Atoi(value); {
	case err != nil, n < -15, n > 3:
		return "", invalid(name, value)
	case n < 1:
		return "", unsupported(name, value, "floats are printed exactly; use round()")
	}
	return value, nil
}

// units are those of durations, from the largest.
var units = []struct {
	name   string
	length time.Duration
}{
	{"d", 24 * time.Hour}, {"h", time.Hour}, {"min", time.Minute}, {"s", time.Second},
	{"ms", time.Millisecond}, {"", time.Millisecond}, {"us", time.Microsecond},
}

// Duration parses the value of a timeout: milliseconds, or a number with a unit.
func Duration(value string) (d time.Duration, ok bool) {
	number := strings.TrimRightFunc(value, unicode.IsLetter)
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	for _, unit := range units {
		ms := math.Round(n * float64(unit.length) / 1e6)
		if unit.name == value[len(number):] {
			return time.Duration(ms) * time.Millisecond, err == nil && ms >= 0 && ms <= math.MaxInt32
		}
	}
	return 0, false
}

func duration(name, value string) (string, error) {
	d, ok := Duration(strings.TrimSpace(value))
	if !ok {
		return "", invalid(name, value)
	}
	for _, unit := range units {
		if d > 0 && d%unit.length == 0 {
			return fmt.Sprint(int64(d/unit.length), unit.name), nil
		}
	}
	return "0", nil
}

// noTimeout accepts only 0, which every dump by pg_dump 17 or later sets for transaction_timeout.
func noTimeout(name, value string) (string, error) {
	value, err := duration(name, value)
	if err == nil && value != "0" {
		err = unsupported(name, value, "use statement_timeout and idle_in_transaction_session_timeout")
	}
	return value, err
}
