package site

import (
	"slices"
	"strings"
	"time"
)

// The environments. Production always exists.
const (
	Production  = "production"
	Staging     = "staging"
	Development = "development"
)

// Site is a web site.
type Site struct {
	ID      int64     `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	// Rules holds the administrators' rules in TOML. They take precedence over a deployment's.
	Rules        string         `json:"rules,omitempty"`
	Environments []*Environment `json:"environments"` // production first
	Deployments  []Deployment   `json:"deployments"`  // the newest first
	Members      []Member       `json:"members"`
	Tokens       []Token        `json:"tokens"`
}

// Environment is an instance of a site, with its own host names and data.
type Environment struct {
	Name   string   `json:"name"`
	Hosts  []string `json:"hosts"`  // the others, except wildcards, redirect to the first
	Public bool     `json:"public"` // if false, only accounts with a role have access
	// Database is the name of its database, or empty until [Store.Database] creates it.
	Database string    `json:"database,omitempty"`
	Releases []Release `json:"releases"` // the current one first
}

// MainHost returns a name at which the environment is served: its first, with www for a wildcard.
func (e *Environment) MainHost() string { return strings.Replace(e.Hosts[0], "*", "www", 1) }

// Release records the switch of an environment to a deployment.
type Release struct {
	Deployment int       `json:"deployment"` // the deployment's number
	At         time.Time `json:"at"`
	By         string    `json:"by"`
}

// Deployment is an immutable set of files.
type Deployment struct {
	ID int64 `json:"-"` // unique among all sites
	// Position orders it among the IDs of other rows, which the random ID cannot.
	Position int64     `json:"-"`
	Number   int       `json:"number"`
	Created  time.Time `json:"created"`
	By       string    `json:"by"`
	Trusted  bool      `json:"trusted"` // an administrator made it
	Files    int       `json:"files"`
	Bytes    int64     `json:"bytes"`
}

// Environment returns the named environment, or nil.
func (s *Site) Environment(name string) *Environment {
	for _, e := range s.Environments {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// Deployment returns the deployment with the given number, if it has not been deleted.
func (s *Site) Deployment(number int) (Deployment, bool) {
	i := slices.IndexFunc(s.Deployments, func(d Deployment) bool { return d.Number == number })
	if i < 0 {
		return Deployment{}, false
	}
	return s.Deployments[i], true
}

// Current returns the environment's current release, or the zero Release if there is none.
func (e *Environment) Current() Release {
	if len(e.Releases) == 0 {
		return Release{}
	}
	return e.Releases[0]
}
