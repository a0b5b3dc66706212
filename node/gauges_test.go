package node

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/internal/testkit/reference"
)

func TestReferenceOfMetrics(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	descriptions := make(chan *prometheus.Desc)
	go func() {
		defer close(descriptions)
		for _, c := range slices.Concat(n.metrics.Collectors, n.gauges()) {
			c.Describe(descriptions)
		}
	}()

	byName := map[string][]string{}
	for d := range descriptions {
		row := metricRow(t, d)
		byName[row[0]] = row
	}

	rows := slices.SortedFunc(maps.Values(byName), slices.Compare)
	reference.Table(t, "../docs/reference.md", []string{"metric", "meaning", "labels"}, rows)
}

// A Desc exposes its parts only as text.
var (
	descParts  = regexp.MustCompile(`fqName: "(\w+)", help: (".*?"), (?:unit|constLabels): .*?\{(.*)\}, variableLabels: \{(.*)\}\}$`)
	labelValue = regexp.MustCompile(`="[^"]*"`)
)

func metricRow(t *testing.T, d *prometheus.Desc) []string {
	t.Helper()
	parts := descParts.FindStringSubmatch(d.String())
	if parts == nil {
		t.Fatalf("cannot read %s", d)
	}

	help, err := strconv.Unquote(parts[2])
	if err != nil {
		t.Fatal(err)
	}

	labels := labelValue.ReplaceAllString(parts[3], "") + "," + parts[4]
	names := strings.Fields(strings.ReplaceAll(labels, ",", " "))
	return []string{reference.Code(parts[1]), reference.Text(help), reference.Code(names...)}
}
