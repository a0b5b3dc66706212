package node

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/internal/testkit/need"
	"trivet/node/health"
)

const (
	rulesFile     = "../cmd/trivet/dist/prometheus-rules.yml"
	dashboardFile = "../cmd/trivet/dist/grafana-dashboard.json"
)

func readShipped(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRulesAndDashboardUseMetricsThatExist(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	metric := regexp.MustCompile(`trivet_\w+`)

	described := make(chan *prometheus.Desc, 1000)
	for _, c := range slices.Concat(n.metrics.Collectors, n.gauges()) {
		c.Describe(described)
	}

	close(described)
	labels := map[string]string{}
	for d := range described {
		_, own, _ := strings.Cut(d.String(), "constLabels")
		labels[metric.FindString(d.String())] = own + " job instance le"
	}

	rules := readShipped(t, rulesFile)
	label := regexp.MustCompile(`(?:by \(|\w\{|\{\{)(\w+)`)
	for line := range strings.Lines(rules + readShipped(t, dashboardFile)) {
		for _, name := range metric.FindAllString(line, -1) {
			has, exists := labels[strings.TrimSuffix(name, "_bucket")]
			if !exists {
				t.Errorf("there is no metric %s", name)
			}

			for _, used := range label.FindAllStringSubmatch(line, -1) {
				if !strings.Contains(has, used[1]) {
					t.Errorf("%s has no label %s", name, used[1])
				}
			}
		}
	}

	for _, kind := range health.Kinds {
		if !strings.Contains(rules, fmt.Sprintf("kind=%q", kind)) {
			t.Errorf("no rule for %s", kind)
		}
	}
}

func TestPromtoolAcceptsRules(t *testing.T) {
	t.Parallel()
	need.Program(t, "promtool")
	check := need.Command(t, "promtool", "check", "rules", "--lint-fatal", rulesFile)
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
