package sieve

import (
	"slices"
	"strings"
)

// currentFlags is the variable for flags that name no other (RFC 5232). Scripts cannot spell its name.
var currentFlags = variable{name: "-flags", global: true}

var systemFlags = []string{`\Seen`, `\Answered`, `\Flagged`, `\Deleted`, `\Draft`}

func containsFold(list []string, s string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return strings.EqualFold(item, s) })
}

func isFlag(s string) bool {
	return containsFold(systemFlags, s) || len(s) <= maxFlagBytes && len(s) == span(s, func(c byte) bool {
		return ' ' < c && c <= '~' && strings.IndexByte(`(){%*"\]`, c) < 0
	})
}

// splitFlags returns the distinct flags in some strings. It skips those that IMAP does not allow, as
// RFC 5232 section 2 requires.
func (r *run) splitFlags(lists ...string) (flags []string) {
	for _, list := range lists {
		for flag := range strings.FieldsSeq(list) {
			r.spend(len(flags) + len(flag)/8)
			if isFlag(flag) && !containsFold(flags, flag) {
				flags = append(flags, flag)
			}
			if len(flags) > maxFlags {
				r.fail("a script can set at most %d flags", maxFlags)
			}
		}
	}
	return flags
}

// flags returns the flags for a stored message: those given with :flags, or else the current ones.
func (r *run) flags(given []text) []string {
	if given == nil {
		return r.splitFlags(r.get(currentFlags))
	}
	return r.splitFlags(r.expandAll(given)...)
}

// flagCommand compiles setflag, addflag and removeflag.
func flagCommand(c *call) command {
	v, name := currentFlags, c.name
	if len(c.positional) > 1 {
		v = c.namedVariable(c.next(stringKind, "the name of a variable").text)
	}
	list := c.list("flags")
	return func(r *run) {
		given := r.flags(list)
		flags := given
		switch name {
		case "addflag":
			flags = r.splitFlags(r.get(v), strings.Join(given, " "))
		case "removeflag":
			flags = slices.DeleteFunc(r.splitFlags(r.get(v)), func(flag string) bool {
				return containsFold(given, flag)
			})
		}
		r.set(v, strings.Join(flags, " "))
	}
}

func hasflagTest(c *call) test {
	variables := []variable{currentFlags}
	if len(c.positional) > 1 {
		variables = nil
		for _, name := range c.next(listKind, "the names of variables").strings {
			variables = append(variables, c.namedVariable(name))
		}
	}
	keys := c.next(listKind, "flags")
	keys.strings = strings.Fields(strings.Join(keys.strings, " "))
	m := c.matcherFor(c.texts(keys))
	return func(r *run) bool {
		var flags values
		for _, v := range variables {
			r.spend(len(r.get(v)) / 32)
			flags.list = append(flags.list, r.splitFlags(r.get(v))...)
		}
		return m.match(r, &flags)
	}
}
