package paging

import (
	"context"
	"net/url"
	"reflect"
	"strconv"
)

// Request chooses rows of a list; the zero value all of them.
type Request struct {
	Search string // words that a row's texts must all contain, in any case
	Offset int    // matching rows to skip
	Limit  int    // 0: no limit
}

// Query is the request as the query of a URL.
func (r Request) Query() string {
	return url.Values{"search": {r.Search}, "offset": {strconv.Itoa(r.Offset)},
		"limit": {strconv.Itoa(r.Limit)}}.Encode()
}

// Parse reads what Query writes, with a prefix before each name. What is no count is 0.
func Parse(query url.Values, prefix string) Request {
	count := func(name string) int {
		n, _ := strconv.ParseUint(query.Get(prefix+name), 10, 30)
		return int(n)
	}
	return Request{query.Get(prefix + "search"), count("offset"), count("limit")}
}

// Rows returns a new slice with the chosen rows of a slice, and whether more follow.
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

// Apply pages a result that is a slice, or a struct with slices.
func Apply[T any](r Request, result T) T {
	v := reflect.ValueOf(&result).Elem()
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
	return result
}

// maxDepth bounds how far back a log, such as the greylist, is paged and searched.
const maxDepth = 100_000

// Depth is how many rows of a log are needed for the request; usual for the zero one.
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

// With asks that the lists which are made under a context be paged.
func With(ctx context.Context, r Request) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// From returns the request of a context, or the zero one.
func From(ctx context.Context) Request {
	r, _ := ctx.Value(contextKey{}).(Request)
	return r
}
