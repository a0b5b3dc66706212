package main

import (
	"strings"
	"testing"

	"trivet/cmd/trivet/cli"
)

func TestSwitchesAcceptOnAndOff(t *testing.T) {
	c := &cli.Invocation{}
	for given, want := range map[string]string{
		"serve --monitor off --node n1":              "serve --monitor=off --node n1",
		"serve --monitor --node on":                  "serve --monitor --node on",
		"serve --monitor=on":                         "serve --monitor=on",
		"serve --login-throttle off":                 "serve --login-throttle off",
		"--json on domain list":                      "--json=true domain list",
		"route set --sender off example.org h":       "route set --sender=false example.org h",
		"route set --sender=on example.org h":        "route set --sender=true example.org h",
		"route set --sender example.org h":           "route set --sender example.org h",
		"route set --sender -- on off":               "route set --sender -- on off",
		"forward add a@b.example c@d.example --keep": "forward add a@b.example c@d.example --keep",
		"serve --no-such-flag on":                    "serve --no-such-flag on",
	} {
		if got := strings.Join(joinSwitches(rootCommand(c), strings.Fields(given)),
			" "); got != want {
			t.Errorf("%s: %s, want %s", given, got, want)
		}
	}
}
