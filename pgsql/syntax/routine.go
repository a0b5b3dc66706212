package syntax

// The grammars of functions, procedures and triggers are in pgsql/ddl, and that of their bodies in
// internal/pgsql/plpgsql. Here their statements are only recognised.

var routineObjects = NewKeywords("FUNCTION PROCEDURE AGGREGATE ROUTINE TRIGGER")

// routine skips a statement about functions or triggers after its verb, and reports whether it is
// one.
func (p definitions) routine(d *Definition) bool {
	from := p.at
	if !p.accept("OR", "REPLACE") {
		p.accept("ON")
	}
	p.accept("CONSTRAINT")
	switch {
	case d.Verb == "DO":
	case routineObjects.Has(p.peek(0).Text):
		d.Object = p.keyword()
	case d.Verb == "ALTER" && p.accept("TABLE") && p.switchesTriggers():
		d.Object = "TABLE"
	default:
		p.at = from
		return false
	}
	d.Routine, p.at = true, len(p.Tokens)
	for p.Tokens[p.at-1].Is(";") {
		p.at--
	}
	return true
}

// switchesTriggers reports whether the first action of ALTER TABLE enables or disables triggers.
func (p definitions) switchesTriggers() bool {
	p.optional()
	p.accept("ONLY")
	for p.peek(1).Is(".") {
		p.at += 2
	}
	return (p.peek(1).Is("ENABLE") || p.peek(1).Is("DISABLE")) &&
		(p.peek(2).Is("TRIGGER") || p.peek(3).Is("TRIGGER"))
}

// argument parses an argument of a call, which may be written as name => value.
func (p expressions) argument(c *Call) {
	name := ""
	if p.PostgreSQL && (p.peek(1).Is("=") && p.peek(2).Is(">") || p.peek(1).Is(":") && p.peek(2).Is("=")) {
		name, p.at = p.peek(0).Folded(), p.at+3
	}
	if name != "" && c.Names == nil {
		c.Names = make([]string, len(c.Args))
	} else if name == "" && c.Names != nil {
		p.fail()
	}
	if name != "" {
		c.Names = append(c.Names, name)
	}
	c.Args = append(c.Args, p.expr())
}
