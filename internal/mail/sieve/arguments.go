package sieve

import (
	"maps"
	"slices"
)

// tagValues gives the kind of value that follows a tag. Other tags have none.
var tagValues = map[string]kind{
	":comparator": stringKind, ":value": stringKind, ":count": stringKind, ":zone": stringKind,
	":specialuse": stringKind, ":mailboxid": stringKind, ":subject": stringKind,
	":from": stringKind, ":handle": stringKind, ":header": stringKind, ":uniqueid": stringKind,
	":importance": stringKind, ":message": stringKind,
	":flags": listKind, ":content": listKind, ":addresses": listKind, ":options": listKind,
	":param": listKind,
	":index": numberKind, ":days": numberKind, ":seconds": numberKind,
}

// tagExtensions gives the extension that a tag needs wherever it is used.
var tagExtensions = map[string]string{
	":copy": "copy", ":create": "mailbox", ":flags": "imap4flags", ":specialuse": "special-use",
	":mailboxid": "mailboxid", ":regex": "regex", ":quoteregex": "regex", ":value": "relational",
	":count": "relational", ":user": "subaddress", ":detail": "subaddress",
	":percent": "spamtestplus", ":encodeurl": "enotify",
}

// call is a command or test being compiled. Its methods consume arguments, and finish refuses any
// that are left.
type call struct {
	*compiler
	*node
	tags       map[string]argument
	positional []argument
	operands   []test
}

func (c *compiler) call(n *node) *call {
	out := &call{compiler: c, node: n, tags: map[string]argument{}, positional: n.arguments}
	for len(out.positional) > 0 && out.positional[0].kind == tagKind {
		tag := out.next(tagKind, "")
		if _, twice := out.tags[tag.text]; twice {
			failAt(tag.line, "%s is given twice", tag.token)
		}
		out.tags[tag.text] = tag
		if value, has := tagValues[tag.text]; has {
			out.tags[tag.text] = out.next(value, "the value of "+tag.text)
		}
	}
	return out
}

func (c *call) fail(format string, args ...any) { failAt(c.line, format, args...) }

func (c *call) need(extension, user string) {
	if !c.required[extension] {
		c.fail("%s needs `require %q;` at the start of the script", user, extension)
	}
}

func (c *call) finish() {
	for _, name := range slices.Sorted(maps.Keys(c.tags)) {
		failAt(c.tags[name].line, "%s does not take the tag %.60q here", c.name, name)
	}
	if len(c.positional) > 0 {
		failAt(c.positional[0].line, "%s has too many arguments; tags must come first", c.name)
	}
	if c.hasBlock {
		c.fail("%s does not take a block", c.name)
	}
}

// next consumes a positional argument. A string counts as a list.
func (c *call) next(want kind, meaning string) argument {
	if len(c.positional) == 0 {
		c.fail("%s needs %s", c.name, meaning)
	}
	a := c.positional[0]
	if a.kind != want && (want != listKind || a.kind != stringKind) {
		failAt(a.line, "%s needs %s for %s, not %s", c.name, want, meaning, a.kind)
	}
	c.positional = c.positional[1:]
	return a
}

func (c *call) text(meaning string) text   { return c.texts(c.next(stringKind, meaning))[0] }
func (c *call) list(meaning string) []text { return c.texts(c.next(listKind, meaning)) }

// tag consumes a tag and returns its value.
func (c *call) tag(name string) (argument, bool) {
	a, given := c.tags[name]
	if given {
		c.need(tagExtensions[name], name)
		delete(c.tags, name)
	}
	return a, given
}

func (c *call) has(name string) bool {
	_, given := c.tag(name)
	return given
}

// option consumes a tag and returns its string, which is empty if the tag is absent.
func (c *call) option(name string) text {
	if list := c.listOption(name); list != nil {
		return list[0]
	}
	return text{}
}

func (c *call) listOption(name string) []text {
	a, _ := c.tag(name)
	return c.texts(a)
}

// oneOf consumes at most one of some tags that exclude each other.
func (c *call) oneOf(names ...string) (chosen string, value argument) {
	for _, name := range names {
		if a, given := c.tag(name); given {
			if chosen != "" {
				c.fail("%s and %s cannot be used together", chosen, name)
			}
			chosen, value = name, a
		}
	}
	return chosen, value
}

// parsed returns a function that yields t as converted by parse. A constant is converted at once, so
// that a mistake in it is found at upload.
func parsed[T any](c *call, t text, parse func(string) (T, error)) func(*run) T {
	line := c.line
	convert := func(s string) T {
		value, err := parse(s)
		if err != nil {
			failAt(line, "%v", err)
		}
		return value
	}
	if t.isConstant() {
		value := convert(t.source)
		return func(*run) T { return value }
	}
	return func(r *run) T {
		s := r.expand(t)
		r.spend(len(s))
		return convert(s)
	}
}

func parsedList[T any](c *call, list []text, parse func(string) (T, error)) (all []func(*run) T) {
	for _, t := range list {
		all = append(all, parsed(c, t, parse))
	}
	return all
}
