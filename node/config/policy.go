package config

import (
	"slices"

	"github.com/spf13/pflag"
)

// givenPolicies records which policies the node's file or flags have set, even if to the default.
type givenPolicies struct {
	trash, quotaNotice, size, messages, recipients, origin, masks, sendmail, loginDomain, hideSCRAM, cram bool
}

// policyValue marks a setting as a policy: a rule for users, which can also be set for the cluster.
type policyValue struct{ tracked }

// policy declares a policy.
func policy(value pflag.Value, given *bool) pflag.Value { return policyValue{tracked{value, given}} }

// Policies returns the settings that can also be set for the cluster. Their values point into s.
func (s *Settings) Policies() []Key {
	return slices.DeleteFunc(s.Keys(), func(k Key) bool {
		_, is := k.Value.(policyValue)
		return !is
	})
}

// CutPolicies returns the policies that s sets, by name, and the settings without them.
func (s Settings) CutPolicies() (own map[string]string, rest Settings) {
	own = map[string]string{}
	defaults := new(Default()).Policies()
	for i, k := range s.Policies() {
		if usual := defaults[i].Value.String(); k.given() || k.Value.String() != usual {
			own[k.Name] = k.Value.String()
			_ = k.Value.Set(usual) // a default is valid
		}
	}

	s.policyGiven = givenPolicies{}
	return own, s
}

// CutSharedPolicies is like [Settings.CutPolicies] for a new cluster. A policy from a variable stays the node's own,
// so that it ends with the variable.
func (s Settings) CutSharedPolicies() (shared map[string]string, rest Settings) {
	shared, rest = s.CutPolicies()
	for _, k := range rest.Policies() {
		if _, own := s.fromVariables[k.Name]; own {
			_ = k.Value.Set(shared[k.Name]) // it was valid before
			delete(shared, k.Name)
		}
	}
	return shared, rest
}
