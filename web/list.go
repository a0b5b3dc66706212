package web

import (
	"maps"
	"net/url"
	"reflect"
	"strconv"

	"trivet/paging"
)

// listRows is the number of rows on one page of a list.
const listRows = 100

// listRequest returns the page and the search that a URL asks of the named list.
func listRequest(query url.Values, name string) paging.Request {
	r := paging.Parse(query, name+"-")
	r.Limit = listRows
	return r
}

// ListDepth returns how many rows of a log must be loaded to show the requested page of the named
// list.
func ListDepth(query url.Values, name string) int { return listRequest(query, name).Depth(0) }

// ListWindow returns the storage request for the named list: one page of rows, plus one row that
// shows whether more follow. Templates display the result with Window.
func ListWindow(query url.Values, name string) paging.Request {
	r := listRequest(query, name)
	r.Limit++
	return r
}

// list is a page of a list, for the templates "list-search" and "list-pages".
type list struct {
	*Visit
	paging.Request
	Name string // prefix of its URL parameters, since a page may have several lists
	Rows any
	More bool
	Kept url.Values // the URL's other parameters
}

// List searches and pages a slice according to the URL's parameters.
func (p pageContext) List(name string, rows any) list {
	window, _ := ListWindow(p.url.Query(), name).Rows(rows)
	return p.Window(name, window)
}

// Window returns a list of rows that storage has already paged with [ListWindow].
func (p pageContext) Window(name string, rows any) list {
	query := p.url.Query()
	l := list{Visit: p.Visit, Request: listRequest(query, name), Name: name, Kept: query}
	l.Rows, l.More = paging.Request{Limit: listRows}.Rows(rows)

	for _, key := range []string{name + "-search", name + "-offset", "done", "about"} {
		l.Kept.Del(key)
	}
	return l
}

// First and Last return the numbers of the page's first and last rows, from 1.
func (l list) First() int { return l.Offset + 1 }
func (l list) Last() int  { return l.Offset + reflect.ValueOf(l.Rows).Len() }

// Turn returns the URL of the page that lies the given number of pages ahead.
func (l list) Turn(pages int) string {
	query := maps.Clone(l.Kept)
	query.Set(l.Name+"-offset", strconv.Itoa(max(l.Offset+pages*l.Limit, 0)))
	if l.Search != "" {
		query.Set(l.Name+"-search", l.Search)
	}
	return "?" + query.Encode()
}
