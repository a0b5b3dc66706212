package paging

import (
	"net/netip"
	"net/url"
	"testing"
)

type row struct {
	Name    string
	Tags    []string
	Network *netip.Prefix
	Secret  string `json:"-"`
}

func TestRows(t *testing.T) {
	network := netip.MustParsePrefix("192.0.2.0/24")
	all := []row{{Name: "A", Tags: []string{"Öl"}}, {Name: "B", Secret: "xyz"},
		{Name: "C", Tags: []string{"öl"}, Network: &network}}
	for query, want := range map[string]string{
		"": "ABC", "limit=2": "AB…", "limit=3": "ABC", "offset=2&limit=2": "C", "offset=-1": "ABC",
		"offset=99999999999999999999": "", "search=ÖL": "AC", "search=öl&offset=1": "C",
		"search=öl+a": "A", "search=192.0": "C", "search=xyz": "",
	} {
		values, _ := url.ParseQuery(query)
		page, more := Parse(values, "").Rows(all)
		got := ""
		for _, r := range page.([]row) {
			got += r.Name
		}
		if more {
			got += "…"
		}
		if got != want {
			t.Errorf("%q: %q, want %q", query, got, want)
		}
	}
	if got := Apply(Request{Limit: 1}, struct{ Rows []row }{all}); len(got.Rows) != 1 {
		t.Errorf("within a struct: %v", got)
	}
}

func TestApplyPagesASliceInAnInterface(t *testing.T) {
	if got := Apply[any](Request{Offset: 1}, []string{"a", "b"}).([]string); len(got) != 1 {
		t.Errorf("got %v", got)
	}
}
