package paging

import (
	"context"
	"net/url"
	"reflect"
	"strconv"
)

// Request selects rows of a list. The zero value selects all rows.
type Request struct {
	Search string // words that must all occur in a row, ignoring case
	Offset int    // matching rows to skip
	Limit  int    // 0: no limit
}

// Query encodes the request as a URL query.
func (r Request) Query() string {
	return url.Values{"search": {r.Search}, "offset": {strconv.Itoa(r.Offset)},
		"limit": {strconv.Itoa(r.Limit)}}.Encode()
}

// Parse decodes the output of [Request.Query], with prefix before each parameter name. An invalid
// number counts as 0.
func Parse(query url.Values, prefix string) Request {
	count := func(name string) int {
		n, _ := strconv.ParseUint(query.Get(prefix+name), 10, 30)
		return int(n)
	}
	return Request{query.Get(prefix + "search"), count("offset"), count("limit")}
}

// Rows returns the selected rows of slice as a new slice, and reports whether more follow.
func (r Request) Rows(slice any) (page any, more bool) {
	all, wanted, skip := reflect.ValueOf(slice), newMatcher(r.Search), r.Offset
	rows := reflect.MakeSlice(all.Type(), 0, 0)
	for i := range all.Len() {
		switch row := all.Index(i); {
		case !wanted.matches(row):
		case skip > 0:
			skip--
		case r.Limit > 0 && rows.Len() == r.Limit:
			return rows.Interface(), true
		default:
			rows = reflect.Append(rows, row)
		}
	}
	return rows.Interface(), false
}

// Apply returns result with r applied to it if it is a slice, or to its slice fields if it is a
// struct.
func Apply[T any](r Request, result T) T {
	r.apply(&result)
	return result
}

// apply is the part of [Apply] that need not be compiled for each type. result is a pointer.
func (r Request) apply(result any) {
	v := reflect.ValueOf(result).Elem()
	lists := []reflect.Value{v}
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		lists = append(lists, v.Field(i))
	}
	for _, list := range lists {
		if r != (Request{}) && list.CanSet() &&
			reflect.ValueOf(list.Interface()).Kind() == reflect.Slice {
			page, _ := r.Rows(list.Interface())
			list.Set(reflect.ValueOf(page))
		}
	}
}

// maxDepth limits how many rows of a log, such as the greylist, are paged and searched.
const maxDepth = 100_000

// Depth returns how many rows of a log must be read to serve the request. For the zero Request it
// returns usual.
func (r Request) Depth(usual int) int {
	switch {
	case r == Request{}:
		return usual
	case r.Search != "" || r.Limit == 0:
		return maxDepth
	}
	return min(r.Offset+r.Limit+1, maxDepth)
}

type contextKey struct{}

// With returns a context that carries r to the operations that produce lists.
func With(ctx context.Context, r Request) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// From returns the Request in ctx, or the zero Request.
func From(ctx context.Context) Request {
	r, _ := ctx.Value(contextKey{}).(Request)
	return r
}
