package hosting

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"trivet/storage"
)

// with returns the files of two deployments.
func with(a, b files) files {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return all
}

func TestWiderAccessIsReported(t *testing.T) {
	static := files{"public/a/pay.txt": secret}
	app := with(static, files{"app.js": ""})
	worker := func(first string) files { return with(static, workerWith(first)) }
	rule := func(text string) files { return with(static, files{"site.toml": "rule = [{" + text + "}]"}) }
	const ann = `allow = ["ann@example.org"]`
	f := newFixture(t, static)
	for name, c := range map[string]struct {
		before, after files
		rollback      bool
		want          string // a part of the notes or the error; empty: there are none
	}{
		"assets first by default": {before: app, after: worker("null"), want: "set assets.run_worker_first"},
		"a rollback to that": {before: app, after: worker("null"), rollback: true,
			want: "without running the application: /a/pay.txt"},
		"assets first by choice": {before: app, after: worker("[]"), want: "application: /a/pay.txt"},
		"fewer routes": {before: worker(`["/*"]`), after: worker(`["/*", "!/a/*"]`),
			want: "application: /a/pay.txt"},
		"moved off a route": {before: worker(`["/a/*"]`),
			after: with(workerWith(`["/a/*"]`), files{"public/b.txt": secret}), want: "application: /b.txt"},
		"no application": {before: app, after: files{"index.html": ""}, want: "has no application"},
		"no rule":        {before: rule(ann), after: static, want: "under a rule: /a/pay.txt"},
		"more people":    {before: rule(ann), after: rule(`allow = ["accounts"]`), want: `allow for "/*"`},
		"fewer paths":    {before: rule(ann), after: rule(ann + `, path = "/a/*"`), want: "relaxes allow"},
		"other networks": {before: rule(`networks = []`), after: rule(ann), want: "relaxes networks"},
		"no hiding line": {before: with(static, files{"_redirects": "/a/* / 404!"}), after: static, want: "_redirects"},
		"public is gone": {before: with(static, files{"key": "k"}), after: files{"key": "k"}, want: "before: /key"},

		"the same":         {before: worker("null"), after: worker("null")},
		"code still first": {before: app, after: worker(`["/*"]`)},
		"first assets":     {before: workerWith(`["/*"]`), after: worker("null")},
		"stricter":         {before: rule(`allow = ["accounts"], path = "/a/b"`), after: rule(ann + `, path = "/a/*"`)},
	} {
		f.deploy(c.before)
		number := f.store(c.after)
		site, err := f.Sites.ByName(t.Context(), "www")
		f.Must(err)
		next, err := f.server.Load(t.Context(), site, number)
		f.Must(err)
		notes, err := f.server.CheckAccess(t.Context(), site, storage.Production, next, c.rollback)
		got := strings.Join(notes, "\n")
		if err != nil {
			got = err.Error()
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWiderSettingsAreReported(t *testing.T) {
	rule := func(text string) string { return "rule = [{" + text + "}]" }
	const ann = `allow = ["ann@example.org"]`
	f := newFixture(t, files{"index.html": ""})
	for name, c := range map[string]struct {
		deployed      files
		before, after string // the site's rules
		private       bool   // before the change
		hosts         []string
		want          string // a part of the notes; empty: there are none
	}{
		"a rate for a login": {before: rule(ann), after: rule(`rate = "5/s"`), want: "no rule or role restricts any path now"},
		"more people":        {before: rule(ann), after: rule(`allow = ["accounts"]`), want: `allow for "/*"`},
		"fewer paths":        {before: rule(ann), after: rule(ann + `, path = "/b/*"`), want: "a rule: /pay.txt"},
		"any network":        {before: rule(ann + `, networks = []`), after: rule(ann), want: "relax networks"},
		"no proxy":           {before: rule(`proxy = ["http://127.0.0.1:1"]`), want: "a proxy: /pay.txt"},
		"no role":            {before: rule(ann), after: rule(ann), private: true, want: "need a role"},
		"another name": {deployed: files{"_redirects": "https://www.example.org/* / 404!"},
			hosts: []string{"new.example.org"}, want: "_redirects: /pay.txt"},

		"a rate beside a login": {before: rule(ann), after: rule(ann + `, rate = "5/s"`)},
		"a new login":           {after: rule(ann)},
		"kept by site.toml":     {before: rule(ann), deployed: files{"site.toml": rule(ann)}},
	} {
		f.deploy(with(files{"pay.txt": secret}, c.deployed))
		f.Must(f.Sites.Configure(t.Context(), storage.SiteChange{Site: f.site, Rules: &c.before,
			Environment: storage.Production, Public: new(!c.private)}))

		notes := f.server.CheckChange(t.Context(), storage.Production, storage.SiteChange{Site: f.site,
			Rules: &c.after, Environment: storage.Production, Hosts: c.hosts, Public: new(true)})
		got := strings.Join(notes, "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestChangesOfStoredSites(t *testing.T) {
	f := newFixture(t, files{"app.js": "", "public/pay.txt": secret})
	check := func(want string) {
		t.Helper()
		changes, err := Changes(t.Context(), f.Store)
		f.Must(err)
		got := ""
		for _, c := range changes {
			got += fmt.Sprint(c.Kind, c.Names)
		}
		if got != want {
			t.Errorf("the changes are %q, want %q", got, want)
		}
	}
	check("")
	for range 2 {
		f.deploy(with(workerWith("null"), files{"public/pay.txt": secret}))
		check("unguarded[/pay.txt]")
	}
	f.deploy(files{"index.html": "", "server.js": "require('express')", "package.json": ""})
	check("withheld[/package.json /server.js]")
	f.deploy(files{"_redirects": "https://example.org/a /b\nhttps://www.example.org/a /b"})
	check("host-redirects[https://example.org]")
	f.deploy(annOnly)
	f.Must(f.Sites.Configure(t.Context(),
		storage.SiteChange{Site: f.site, Environment: storage.Production, Hosts: []string{"*.example.org"}}))
	check("wildcard-login[*.example.org]")
	f.Must(f.Sites.SetSetting(t.Context(), SettingLoginNames, "ann.example.org"))
	check("")
}
