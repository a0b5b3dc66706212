package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestZoneTargetsNoAlias: no MX or SRV points at a CNAME (RFC 2181 section 10.3, RFC 2782).
func TestZoneTargetsNoAlias(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off", "--hostname", "host.provider.example")
	var zone struct {
		Records []struct{ Name, Type, Value string }
	}
	if err := json.Unmarshal(n.Command("", "domain", "dns", domain), &zone); err != nil {
		t.Fatal(err)
	}
	targets := map[string]bool{}
	for _, r := range zone.Records {
		if r.Type == "MX" || r.Type == "SRV" {
			targets[r.Value[strings.LastIndexByte(r.Value, ' ')+1:]] = true
		}
	}
	for _, r := range zone.Records {
		if r.Type == "CNAME" && targets[r.Name] {
			t.Errorf("%s is a target and an alias", r.Name)
		}
	}
}
