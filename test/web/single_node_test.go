package web

import (
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestOneNodeShowsNoClusterTerms(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{Flags: []string{"--resolver", "off"}})
	v := harness.Office{Node: c.Nodes[0]}.Visitor("admin@" + domain)
	tags := regexp.MustCompile(`<[^>]*>`)
	terms := regexp.MustCompile(`(?i).{0,40}\b(leader|follower|vot(er|ing)|replica|quorum|majority|raft|` +
		`cluster|index \d|feature level|nodes|(each|another|1) node).{0,40}`)
	paths := regexp.MustCompile(`/admin[a-z/]*"`).FindAllString(v.Get("/admin"), -1)
	if len(paths) < 20 {
		t.Fatalf("the side bar has only %q", paths)
	}
	for _, path := range append(paths, "/setup/move/backup", "/trace", "/account",
		"/account/connections", "/sites", "/mail/settings/moving", "/admin/domains/"+domain) {
		page := v.Has(v.Get(strings.TrimSuffix(path, `"`)), "200 OK")
		page = strings.ReplaceAll(page, "<dt>cluster</dt>", "") // a port, as node.toml names it
		for _, found := range terms.FindAllString(tags.ReplaceAllString(page, " "), -1) {
			t.Errorf("%s: %s", path, found)
		}
	}
	c.Add()
	c.Settle()
	v.Has(v.Get("/admin/cluster"), "<h1>Cluster", ">leader<", "Log index", "Add a node")
}
