package project

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"trivet/internal/app/workers"
)

// counterparts maps a site's environments to the names of wrangler's that configure them.
var counterparts = map[string][]string{
	production:    {production, "prod"},
	"staging":     {"staging", "preview"},
	"development": {"development", "dev"},
}

// choose returns wrangler's environment for one of a site, or "" for the top level.
func (c config) choose(environment string, o Options) string {
	for _, name := range counterparts[environment] {
		if o.Env == "" && c.environments()[name] != nil {
			return name
		}
	}
	return o.Env
}

// schedules reports whether an environment runs its crons. Staging must not run production's jobs
// only because it has no configuration of its own.
func (c config) schedules(environment string, o Options) bool {
	built, _ := c.top["targetEnvironment"].(string)
	return environment == production || o.Env != "" && environment == o.Target ||
		slices.Contains(counterparts[environment], cmp.Or(c.choose(environment, o), built))
}

// configure applies a configuration. The target's section decides what is built; the manifest has
// the variables and bindings of all environments, so that a promotion needs no build.
func (p *Project) configure(c config, o Options) error {
	p.Manifest = &workers.Manifest{Environments: map[string]workers.Environment{}}
	p.completeProduction(c, o)
	target, err := c.section(c.choose(o.Target, o))
	if err := cmp.Or(err, p.checkEnvironments(c, o)); err != nil {
		return err
	}

	err = p.lay(target)
	if err == nil {
		err = p.checkHandlers(c, c.choose(o.Target, o), target)
	}
	if err == nil && p.Entry+p.assets == "" {
		return nil // not a project, so its other options do not matter
	}
	if refusal := target.refusal(); refusal != "" {
		return errors.New(refusal)
	}
	if err != nil {
		return err
	}
	for _, options := range append(children(c.environments()), c.top) {
		table, _ := options.(map[string]any)
		p.mains = append(p.mains, config{name: c.name, top: table}.main())
	}
	for _, name := range slices.Sorted(maps.Keys(counterparts)) {
		s, err := c.section(c.choose(name, o))
		e := p.environment(s)
		if err := cmp.Or(err, e.Check()); err != nil {
			return err
		}
		if err := p.checkHandlers(c, c.choose(name, o), s); err != nil {
			e.Refusal = err.Error()
		}
		if !reflect.DeepEqual(s.build(), target.build()) {
			e.Refusal = "it was built for " + o.Target + ", which has another main, assets, " +
				"define or migrations_dir; deploy the project to " + name + " itself"
		}
		if c.schedules(name, o) {
			e.Crons = s.Triggers.Crons
		} else if name == o.Target && len(s.Triggers.Crons) > 0 {
			p.note("crons do not run in %s, because the configuration has no env.%[1]s", name)
		}
		p.Manifest.Environments[name] = e
	}
	return nil
}

// completeProduction gives the top level's stores to a section for production that binds nothing.
// Such a project is meant for a plain 'wrangler deploy', which uses the top level.
func (p *Project) completeProduction(c config, o Options) {
	name := c.choose(production, o)
	own, exists := c.environments()[name].(map[string]any)
	stores := []string{"d1_databases", "kv_namespaces", "r2_buckets"}
	if !exists || o.Env != "" || slices.ContainsFunc(stores, func(key string) bool { return own[key] != nil }) {
		return
	}
	for _, key := range stores {
		if !isEmpty(c.top[key]) {
			own[key] = c.top[key]
			p.note("env.%s binds no D1, KV or R2, so it gets those of the top level", name)
		}
	}
}

// build returns the options that an environment can set, but a promotion cannot change.
func (s section) build() []any {
	var migrations string
	if len(s.D1) > 0 {
		migrations = s.D1[0].Migrations
	}
	return []any{s.Main, s.Assets, s.Site, s.Define, migrations}
}

func (p *Project) checkEnvironments(c config, o Options) error {
	const rebuild = "set CLOUDFLARE_ENV when you build"
	switch {
	case o.Env != "" && c.generated && c.top["targetEnvironment"] != o.Env:
		return fmt.Errorf("it was not built for env.%s; %s", o.Env, rebuild)
	case o.Env != "" && !c.generated && c.environments()[o.Env] == nil:
		return fmt.Errorf("it has no env.%s; check --env", o.Env)
	case !isEmpty(c.top["definedEnvironments"]):
		p.note("every environment gets the variables of this build; to choose others, " + rebuild)
	}
	unused := maps.Clone(c.environments())
	for environment := range counterparts {
		delete(unused, c.choose(environment, o))
	}
	if len(unused) > 0 && o.Env == "" {
		p.note("not used unless --env names it: env.%.500s",
			strings.Join(slices.Sorted(maps.Keys(unused)), ", env."))
	}
	return nil
}

// isSame reports whether two bindings refer to one database.
func (d database) isSame(other database) bool {
	return d == other || d.ID == other.ID && d.Name == other.Name && d.ID+d.Name != ""
}

func (p *Project) environment(s section) workers.Environment {
	e := workers.Environment{Variables: map[string]string{}, Refusal: s.refusal()}
	bind := func(name, kind, store string) {
		e.Bindings = append(e.Bindings, workers.Binding{Name: name, Kind: kind, Store: store})
	}
	for _, name := range slices.Sorted(maps.Keys(s.Vars)) {
		var text *string
		if value := s.Vars[name]; json.Unmarshal(value, &text) == nil && text != nil {
			e.Variables[name] = *text
		} else {
			e.Bindings = append(e.Bindings, workers.Binding{Name: name, Kind: workers.JSON, Value: value})
		}
	}
	for _, d := range s.D1 {
		if d.isSame(s.D1[0]) {
			bind(d.Binding, workers.D1, "")
		} else {
			bind(d.Binding, workers.Unsupported, "")
			p.note(throwsNote, fmt.Sprintf("a second D1 database (env.%.64s)", d.Binding))
		}
	}
	for _, kv := range s.KV {
		bind(kv.Binding, workers.KV, cmp.Or(kv.ID, kv.Binding))
	}
	for _, r2 := range s.R2 {
		bind(r2.Binding, workers.R2, cmp.Or(r2.Bucket, r2.Binding))
	}
	if s.Assets.Binding != "" {
		bind(s.Assets.Binding, workers.Assets, "")
	}
	if s.isSite() && s.Pages == "" {
		bind(siteBinding, workers.SiteFiles, p.siteSalt)
	}
	for _, name := range s.missingBindings() {
		bind(name, workers.Unsupported, "")
	}
	p.noteUnsupported(s)
	return e
}

const throwsNote = "not supported, so each use throws: %s"

func (p *Project) noteUnsupported(s section) {
	missing, ignored := s.unsupported()
	if missing != nil {
		p.note(throwsNote, strings.Join(missing, ", "))
	}
	if ignored != nil {
		p.note("these options have no effect: %s", strings.Join(ignored, ", "))
	}
}
