package sso

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"trivet/node/health"
	"trivet/node/journal"
	"trivet/node/nodetest"
	"trivet/raft"
	"trivet/storage"
)

type object = map[string]any

// fixture is the service of a node that hosts example.org.
type fixture struct {
	*Service
	t   *testing.T
	ctx context.Context
}

func newFixture(t *testing.T) fixture {
	t.Parallel()
	r := nodetest.Open(t)
	f := fixture{New(r, journal.New(r)), t, t.Context()}
	nodetest.Start(t, r, func(*raft.Config) error { return nil })

	_, err := r.Store.CreateDomain(f.ctx, "example.org")
	f.must(err)
	return f
}

func (f fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// has checks that a value prints with all the wanted texts.
func (f fixture) has(value any, wanted ...string) {
	f.t.Helper()
	for _, w := range wanted {
		if text := fmt.Sprint(value); !strings.Contains(text, w) {
			f.t.Errorf("want %q in %s", w, text)
		}
	}
}

// set changes settings of the domain's provider.
func (f fixture) set(kind string, settings object) error {
	settings["domain"] = "example.org"
	request, err := json.Marshal(settings)
	f.must(err)
	_, err = f.Operations()["sso."+kind](f.ctx, request)
	return err
}

func (f fixture) account(user string) storage.Account {
	f.t.Helper()
	a, err := f.Store.AccountByAddress(f.ctx, user+"@example.org")
	f.must(err)
	return a
}

// reports checks the findings that raise alerts. Without wanted texts there must be none.
func (f fixture) reports(wanted ...string) {
	f.t.Helper()
	var problems []string
	for _, finding := range f.Findings(f.ctx, false) {
		if finding.Status != health.OK {
			problems = append(problems, finding.Found.String(), finding.Advice.String())
		}
	}
	f.has(problems, wanted...)
	if len(wanted) == 0 && len(problems) > 0 {
		f.t.Errorf("problems: %q", problems)
	}
}
