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
	target, err := c.section(c.choose(o.Target, o))
	if err := cmp.Or(err, p.checkEnvironments(c, o)); err != nil {
		return err
	}
	if err = p.lay(target); err == nil && p.Entry+p.assets == "" {
		return nil // not a project, so its options do not matter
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

// build returns the options that an environment can set, but a promotion cannot change.
func (s section) build() []any {
	var migrations string
	if len(s.D1) > 0 {
		migrations = s.D1[0].Migrations
	}
	return []any{s.Main, s.Assets, s.Define, migrations}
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

// refusal names all that a section needs and Trivet lacks, or returns "".
func (s section) refusal() string {
	missing, _ := s.unsupported()
	for _, d := range s.D1 {
		first := s.D1[0]
		if d.ID != first.ID || d.Name != first.Name || d.ID+d.Name == "" && d != first {
			missing = append(missing, fmt.Sprintf("a second D1 database (env.%.64s)", d.Binding))
		}
	}
	if missing == nil {
		return ""
	}
	return "Trivet does not support " + strings.Join(missing, ", ") +
		"; remove that from the configuration if the application can do without"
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
		bind(d.Binding, workers.D1, "")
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
	if s.Images.Binding != "" { // Astro adds it to every project
		bind(s.Images.Binding, workers.Unsupported, "")
		p.note("images is not supported, so the methods of env.%s throw", s.Images.Binding)
	}
	if _, ignored := s.unsupported(); ignored != nil {
		p.note("these options have no effect: %s", strings.Join(ignored, ", "))
	}
	return e
}
