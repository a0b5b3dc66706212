package admin

import (
	"strings"
	"testing"

	"trivet/storage"
)

func TestClusterPageSaysWhatIsLeftToDo(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.answers["status"] = `{"ready":true,"listen":{"sql":":5432"},
		"nodes":[{"id":"n1","role":"leader"},{"id":"n2","role":"voter"}],
		"quorum":{"broken_links":[{"from":"n2","to":"n1"}]}}`
	b.answers["cluster.name.show"] = `{"service_name":"a.example","former_names":["b.example"],"issuer":"https://b.example"}`
	b.answers["cluster.dns"] = `{"unchecked":4}`
	b.answers["cluster.invite"] = `{"command":"join","listener":{"name":"cluster","address":":7000","overridden":true}}`
	_, page := b.post("/admin/cluster", "do", "invite")
	for _, want := range []string{"n2 cannot connect to n1", `name="name" value="b.example"`,
		"stays https://b.example", "not checked here: 4", "add cluster=:7000 there"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	b.fail["cluster.listen"] = &storage.Error{Op: "listen", Kind: storage.KindUnavailable}
	if _, page := b.post("/admin/cluster", "do", "listen", "name", "sql"); !strings.Contains(page, "Open the SQL port") {
		t.Error("a port that opened only here cannot be tried again")
	}
}

func TestDeadNodeCannotBeMadeTheLeader(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.answers["status"] = `{"ready":true,"nodes":[{"id":"n1","role":"leader","in_contact":true,"ready":true},
		{"id":"n2","role":"voter","in_contact":true,"ready":true},{"id":"dead","role":"voter"}]}`

	_, page := b.get("/admin/cluster")
	for node, want := range map[string]int{"n2": 3, "dead": 1} { // a live one can also lead, and be preferred
		if got := strings.Count(page, `name="node" value="`+node+`"`); got != want {
			t.Errorf("%s has %d buttons, want %d", node, got, want)
		}
	}
}
