package app

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"trivet/app/wire"
)

// Limit is the name of a limit.
type Limit string

// The limits.
const (
	CPU         Limit = wire.LimitCPU
	JobCPU      Limit = "job-cpu"
	Wall        Limit = "wall"
	Memory      Limit = wire.LimitMemory
	ChildMemory Limit = "child-memory"
	Body        Limit = "body"
	Fetches     Limit = "fetches"
	Queries     Limit = "queries"
	Rows        Limit = "rows"
	Mails       Limit = "mails"
	Requests    Limit = "requests"
	CacheSize   Limit = "cache"
)

// unit parses and formats the values of a limit.
type unit struct {
	parse  func(string) (int64, error)
	format func(int64) string
}

var (
	count = unit{
		func(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) },
		func(n int64) string { return strconv.FormatInt(n, 10) },
	}
	duration = unit{
		func(text string) (int64, error) {
			d, err := time.ParseDuration(text)
			return int64(d), err
		},
		func(n int64) string { return time.Duration(n).String() },
	}
	size = unit{
		func(text string) (int64, error) {
			n, err := humanize.ParseBytes(text)
			return int64(min(n, math.MaxInt64)), err
		},
		func(n int64) string {
			return strings.NewReplacer(".0 ", "", " ", "").Replace(humanize.IBytes(uint64(n)))
		},
	}
)

const (
	millisecond = int64(time.Millisecond)
	second      = int64(time.Second)
	mebibyte    = 1 << 20
)

var limitTable = map[Limit]struct {
	what string
	unit
	standard, least, most int64
}{
	CPU:         {"processor time", duration, 200 * millisecond, millisecond, 10 * second},
	JobCPU:      {"processor time of a job", duration, 5 * second, millisecond, 30 * second},
	Wall:        {"wall time", duration, 30 * second, 100 * millisecond, 900 * second},
	Memory:      {"memory of the isolate", size, 64 * mebibyte, 4 * mebibyte, 1024 * mebibyte},
	ChildMemory: {"memory of the process", size, 256 * mebibyte, 160 * mebibyte, 4096 * mebibyte},
	Body:        {"size of a body", size, 10 * mebibyte, 1024, 100 * mebibyte},
	Fetches:     {"number of fetches", count, 20, 0, 1000},
	Queries:     {"number of queries", count, 50, 0, 10_000},
	Rows:        {"number of rows", count, 10_000, 0, 1_000_000},
	Mails:       {"number of mail recipients", count, 20, 0, 10_000},
	Requests:    {"number of requests at a time", count, 128, 1, 1024},
	CacheSize:   {"size of the cache", size, 8 * mebibyte, 0, 256 * mebibyte},
}

// Limits holds the limits that differ from their defaults.
type Limits map[Limit]int64

func (l Limits) of(name Limit) int64 {
	if value, changed := l[name]; changed {
		return value
	}
	return limitTable[name].standard
}

// jobCPU returns the processor limit of the email and scheduled handlers. Unless job-cpu is set,
// they get at least as much as a request.
func (l Limits) jobCPU() LimitError {
	if _, set := l[JobCPU]; !set && l.of(CPU) > l.of(JobCPU) {
		return LimitError{JobCPU, l.of(CPU)}
	}
	return LimitError{JobCPU, l.of(JobCPU)}
}

// Set changes a limit.
func (l Limits) Set(name Limit, text string) error {
	row, known := limitTable[name]
	if !known {
		return fmt.Errorf("unknown limit %q; 'trivet site set SITE' lists them", name)
	}
	value, err := row.parse(text)
	if err != nil || value < row.least || value > row.most {
		return fmt.Errorf("invalid limit %s=%s; choose from %s to %s",
			name, text, row.format(row.least), row.format(row.most))
	}
	l[name] = value
	return nil
}

// All returns every limit's value in human-readable form.
func (l Limits) All() map[Limit]string {
	all := map[Limit]string{}
	for name, row := range limitTable {
		all[name] = row.format(l.of(name))
	}
	return all
}

// LimitError reports that a limit was exceeded.
type LimitError struct {
	Limit Limit
	Value int64
}

func (e LimitError) Error() string {
	row := limitTable[e.Limit]
	return fmt.Sprintf("limit exceeded: %s (%s=%s); raise it with "+
		"'trivet site set SITE --limit %[2]s=VALUE'", row.what, e.Limit, row.format(e.Value))
}

func (l Limits) exceeded(name Limit) error { return LimitError{name, l.of(name)} }
