package sieve

import "slices"

// ihaveTest compiles ihave, which enables its extensions if all are available (RFC 5463).
func ihaveTest(c *call) test {
	var names []string
	for _, t := range c.list("the names of extensions") {
		if !t.isConstant() {
			c.fail("the name of an extension cannot contain variables")
		}
		names = append(names, t.source)
	}
	if slices.ContainsFunc(names, c.cannotEnable) {
		c.lacking = true
		return func(*run) bool { return false }
	}
	for _, name := range names {
		c.enable(name)
	}
	return func(*run) bool { return true }
}

// cannotEnable reports whether an extension is missing, or needs require because it changes how
// strings are read.
func (c *compiler) cannotEnable(name string) bool {
	changesStrings := name == "variables" || name == "encoded-character"
	return !slices.Contains(extensions, name) || changesStrings && !c.required[name]
}

func errorCommand(c *call) command {
	reason := c.text("a message")
	return func(r *run) { r.fail("%.500s", oneLine(r.expand(reason))) }
}
