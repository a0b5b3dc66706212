package web

import (
	"maps"
	"net/url"
	"reflect"
	"strconv"

	"trivet/paging"
)

// listRows is the length of a page of a list.
const listRows = 100

func listRequest(query url.Values, name string) paging.Request {
	r := paging.Parse(query, name+"-")
	r.Limit = listRows
	return r
}

// ListDepth is how many rows of a log a page must load for its list of that name.
func ListDepth(query url.Values, name string) int { return listRequest(query, name).Depth(0) }

// ListWindow is what a page asks of a list that storage pages: its rows, and one that tells whether
// more follow. The template shows them by Window.
func ListWindow(query url.Values, name string) paging.Request {
	r := listRequest(query, name)
	r.Limit++
	return r
}

// list is a page of a list, for the templates "list-search" and "list-pages".
type list struct {
	*Visit
	paging.Request
	Name string // before its parameters in the address: a page may have several lists
	Rows any
	More bool
	Kept url.Values // the other parameters
}

// List searches and pages a slice as the address asks.
func (s sight) List(name string, rows any) list {
	window, _ := ListWindow(s.url.Query(), name).Rows(rows)
	return s.Window(name, window)
}

// Window is List for rows that were chosen by [ListWindow].
func (s sight) Window(name string, rows any) list {
	query := s.url.Query()
	l := list{Visit: s.Visit, Request: listRequest(query, name), Name: name, Kept: query}
	l.Rows, l.More = paging.Request{Limit: listRows}.Rows(rows)
	for _, key := range []string{name + "-search", name + "-offset", "done", "about"} {
		l.Kept.Del(key)
	}
	return l
}

// First and Last number the rows of the page.
func (l list) First() int { return l.Offset + 1 }
func (l list) Last() int  { return l.Offset + reflect.ValueOf(l.Rows).Len() }

// Turn is the address of the page so many ahead.
func (l list) Turn(pages int) string {
	query := maps.Clone(l.Kept)
	query.Set(l.Name+"-offset", strconv.Itoa(max(l.Offset+pages*l.Limit, 0)))
	if l.Search != "" {
		query.Set(l.Name+"-search", l.Search)
	}
	return "?" + query.Encode()
}
