package admin

import (
	"slices"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
)

// publishActions are the forms for DNS providers and for publishing a domain's records.
var publishActions = map[string]action{
	"provider-set": {op: "domain.provider.set", subject: by("zone"),
		input: func(_ *call, f form) (any, error) {
			in := object{"name": f.text("zone"), "kind": f.text("kind"),
				"credentials": f.Get("credentials"), "name_server": f.list("name_servers")}
			if f.text("kind") == "rfc2136" {
				in["server"] = f.text("server")
			}
			return in, nil
		}},
	"provider-remove": {op: "domain.provider.remove", subject: by("zone"), input: named("zone"),
		sure: "admin.sure"},
	"publish-apply": {op: "domain.publish", subject: by("domain"),
		input: func(_ *call, f form) (any, error) {
			days, err := f.whole("rotate_days")
			return object{"domain": f.text("domain"), "apply": true, "plan": f.text("plan"),
				"replace": f.list("replace"), "rotate_days": days}, err
		}},
	"publish-off": {op: "domain.publish", subject: by("domain"),
		input: func(_ *call, f form) (any, error) {
			return object{"domain": f.text("domain"), "off": true}, nil
		}},
}

type (
	dnsProvider struct {
		Zone, Kind, Server string
		NameServers        []string `json:"name_servers"`
	}
	publishStatus struct {
		State, Problem string
		RotateDays     int64 `json:"rotate_days"`
		Checked        time.Time
	}
	planStep struct {
		Action, Name, Type, Value, Replace string
		Why                                web.Phrase
	}
	publishPlan struct {
		ID    string
		Steps []planStep
	}
)

// Class returns the CSS class for the step's action.
func (s planStep) Class() string {
	switch s.Action {
	case "add":
		return "info"
	case "remove":
		return "fail"
	case "present":
		return "ok"
	case "hold":
		return "warn"
	}
	return "plain"
}

type publishPage struct {
	Domain   string
	Provider dnsProvider // of the closest zone; its Kind is empty if there is none
	Status   publishStatus
	Plan     publishPlan
	Failure  string   // why there is no plan
	Replace  []string // the records that the visitor has chosen to replace
}

// Kinds returns the choices of provider.
func (publishPage) Kinds() []string { return []string{"rfc2136", "cloudflare", "gandi"} }

// Replaceable returns the names of the records that the visitor may choose to replace.
func (p publishPage) Replaceable() []string {
	names := slices.Clone(p.Replace)
	for _, s := range p.Plan.Steps {
		if s.Replace != "" {
			names = append(names, s.Replace)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Replaces reports whether the visitor has chosen to replace the records called name.
func (p publishPage) Replaces(name string) bool { return slices.Contains(p.Replace, name) }

func loadPublish(c *call) (any, error) {
	p := publishPage{Domain: c.req.PathValue("name")}
	if c.Done == "" {
		p.Replace = c.req.URL.Query()["replace"]
	}
	var providers []dnsProvider
	err := c.askAll([]question{
		{"domain.publish.status", object{"name": p.Domain}, &p.Status},
		{"domain.provider.list", object{}, &providers},
	})
	p.Provider.Zone = p.Domain
	for _, one := range providers {
		if strings.HasSuffix("."+p.Domain, "."+one.Zone) &&
			(p.Provider.Kind == "" || len(one.Zone) > len(p.Provider.Zone)) {
			p.Provider = one
		}
	}
	if err != nil || p.Provider.Kind == "" {
		return p, err
	}
	err = c.ask("domain.publish.plan", object{"domain": p.Domain, "replace": p.Replace}, &p.Plan)
	if storage.KindOf(err) == storage.KindInvalid { // the page must still offer new credentials
		p.Failure, err = web.PlainError(err), nil
	}
	return p, err
}
