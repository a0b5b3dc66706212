package rules

import (
	"reflect"
	"slices"
	"strings"
)

// restrictions lists the keys that refuse visitors. keeps reports whether the rule next refuses at
// least those whom that key of old refuses. In doubt it returns false.
var restrictions = []struct {
	key   string
	keeps func(old, next *Rule) bool
}{
	{"deny", func(old, next *Rule) bool { return !old.Deny || next.Deny }},
	{"allow", func(old, next *Rule) bool {
		return narrows(old.Allow, next.Allow) || next.Allow != nil && slices.Contains(old.Allow, "accounts")
	}},
	{"networks", func(old, next *Rule) bool { return narrows(old.Networks, next.Networks) }},
	{"deny-networks", func(old, next *Rule) bool { return containsAll(next.DenyNetworks, old.DenyNetworks) }},
	{"deny-agents", func(old, next *Rule) bool { return containsAll(next.DenyAgents, old.DenyAgents) }},
}

// narrows reports whether the list next admits nobody new. A nil list admits all.
func narrows(old, next []string) bool { return old == nil || next != nil && containsAll(old, next) }

func containsAll(list, entries []string) bool {
	return !slices.ContainsFunc(entries, func(entry string) bool { return !slices.Contains(list, entry) })
}

// Restricts reports whether the rule keeps its paths from the public.
func (r *Rule) Restricts() bool { return r.Deny || r.Allow != nil || r.Networks != nil }

// HasOnlyPath reports whether the rule sets nothing but its path. That makes public what an .htaccess closes.
func (r *Rule) HasOnlyPath() bool {
	return r.Path != "" && reflect.DeepEqual(*r, Rule{Path: r.Path, pattern: r.pattern, allowed: r.allowed, denied: r.denied})
}

// RelaxedIn returns the keys of the rule's restrictions that no rule of c keeps for all its paths.
func (r *Rule) RelaxedIn(c *Config) (keys []string) {
	for _, restriction := range restrictions {
		unset := restriction.keeps(r, &Rule{})
		if !unset && !slices.ContainsFunc(c.Rules, func(next *Rule) bool {
			return next.covers(r) && next.exemptsMoreThan(r) == nil && (next.Deny || restriction.keeps(r, next))
		}) {
			keys = append(keys, restriction.key)
		}
	}
	return keys
}

// ExemptedIn returns the entries of except in c that take paths out of the rule's.
func (r *Rule) ExemptedIn(c *Config) (paths []string) {
	for _, next := range c.Rules {
		if next.covers(r) {
			paths = append(paths, next.exemptsMoreThan(r)...)
		}
	}
	return paths
}

// covers reports whether r certainly matches every path that another rule matches.
func (r *Rule) covers(other *Rule) bool {
	prefix, open := strings.CutSuffix(r.Path, "*")
	return r.pattern.whole == nil || r.Path == other.Path || open && strings.HasPrefix(other.Path, prefix)
}
