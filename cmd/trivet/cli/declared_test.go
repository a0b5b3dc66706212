package cli

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"trivet/node/control"
)

func TestRequestOfDeclaredCommand(t *testing.T) {
	type input struct {
		Domain string        `json:"domain" cli:"verbatim"`
		Name   string        `json:"name" cli:"lower"`
		Limit  int           `json:"limit" default:"100"`
		Valid  time.Duration `json:"valid"`
	}
	fields := control.Fields(reflect.TypeFor[input]())
	for line, want := range map[string]string{
		"*":                                   "map[domain:* limit:100]",
		"A.example Key --limit 0 --valid 90m": "map[domain:A.example limit:0 name:key valid:1h30m0s]",
	} {
		parameters := []parameter{{Field: fields[0], argument: "DOMAIN"}, {Field: fields[1], argument: "[NAME]"},
			{Field: fields[2]}, {Field: fields[3]}}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		parameters[2].addFlag(flags)
		parameters[3].addFlag(flags)
		if err := flags.Parse(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		request, err := new(Invocation).request(parameters, flags.Args())
		if got := fmt.Sprint(request); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", line, got, err, want)
		}
	}
}
