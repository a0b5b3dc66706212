package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const prometheusConfig = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: trivet, static_configs: [{targets: [%q]}]}]`

// TestPrometheus has the real one scrape a node and evaluate the shipped rules. Every query of the
// dashboard finds something there.
func TestPrometheus(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 1, "ann")
	n := c.Nodes[0]
	finds := startPrometheus(t, n)
	c.CreateDatabase("shop")
	n.MustSQL("SELECT 1")
	n.Command("", "forward", "add", "ann@"+domain, "ann@far.example", "--keep")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 1, 1000))
	n.RawIMAP("ann").Close()
	n.Command("", "backup", t.TempDir())

	for _, query := range append(prometheusPanels(t),
		`trivet_queue_ended_total{end="untold"} == 0`,
		`absent(ALERTS{alertname!="TrivetDiskFilling"})`) {
		n.Wait("in "+query, finds(query))
	}
	n.Stop()
	other := &harness.Node{T: t}
	other.Wait("missed", finds(`ALERTS{alertname="TrivetDown"}`))
	other.Wait("counted as not ready", finds("("+prometheusPanels(t)[1]+") == 0"))
}

// prometheusPanels are the dashboard's queries, as Grafana would fill them in.
func prometheusPanels(t *testing.T) (queries []string) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	text, err := os.ReadFile("../../cmd/trivet/dist/grafana-dashboard.json")
	if err := cmp.Or(err, json.Unmarshal(text, &dashboard)); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "trivet", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	return queries
}

// startPrometheus returns a maker of conditions: that a query has a result.
func startPrometheus(t *testing.T, n *harness.Node) (finds func(query string) func() bool) {
	need.Program(t, "prometheus")
	rules, _ := filepath.Abs("../../cmd/trivet/dist/prometheus-rules.yml")
	config, address := filepath.Join(t.TempDir(), "prometheus.yml"), freeport.Addr(t)
	server := need.CommandContext(t.Context(), t, "prometheus", "--config.file", config,
		"--storage.tsdb.path", t.TempDir(), "--web.listen-address", address)
	err := os.WriteFile(config, fmt.Appendf(nil, prometheusConfig, rules, n.At("http")), 0o600)
	if err := cmp.Or(err, server.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	return func(query string) func() bool {
		return func() bool {
			r, err := http.PostForm("http://"+address+"/api/v1/query", url.Values{"query": {query}})
			if err != nil {
				return false
			}
			defer r.Body.Close()
			var answer struct{ Data struct{ Result []any } }
			return json.NewDecoder(r.Body).Decode(&answer) == nil && len(answer.Data.Result) > 0
		}
	}
}
