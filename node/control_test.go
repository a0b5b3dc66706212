package node

import (
	"encoding/json"
	"strings"
	"testing"
)

// Operations encode an empty list as [], never as null. On a new node most lists are empty.
func TestEmptyListsAreNotNull(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	operations := n.operations()
	answered := 0

	for _, name := range n.journal.Reads {
		if name == "doctor" || name == "domain.check" { // they ask the network
			continue
		}

		for _, in := range []string{`{}`, `{"name":"example.org"}`,
			`{"name":"admin@example.org","address":"admin@example.org"}`} {
			result, err := operations[name](t.Context(), []byte(in))
			if err != nil {
				continue
			}

			answered++
			text, err := json.Marshal(result)
			if err != nil || strings.Contains(strings.NewReplacer(`"StoredKey":null`, "",
				`"ServerKey":null`, "").Replace(string(text)), "null") {
				t.Errorf("%s %s: %s, %v, want JSON without null", name, in, text, err)
			}
		}
	}

	if answered < len(n.journal.Reads) {
		t.Errorf("only %d answers, want at least %d", answered, len(n.journal.Reads))
	}
}
