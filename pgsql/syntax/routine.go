package syntax

// The grammars of functions, procedures and triggers are in pgsql/ddl, and that of their bodies in
// internal/pgsql/plpgsql. Here their statements are only recognised.

var routineObjects = NewKeywords("FUNCTION PROCEDURE AGGREGATE ROUTINE TRIGGER")

// routine skips a statement about functions or triggers after its verb, and reports whether it is
// one.
func (p statementParser) routine(d *Definition) bool {
	from := p.At
	if !p.Accept("OR", "REPLACE") {
		p.Accept("ON")
	}

	p.Accept("CONSTRAINT")
	switch {
	case d.Verb == "DO":
	case routineObjects.Has(p.Peek(0).Text):
		d.Object = p.Keyword()
	case d.Verb == "ALTER" && p.Accept("TABLE") && p.switchesTriggers():
		d.Object = "TABLE"
	default:
		p.At = from
		return false
	}

	d.Routine = true
	p.At = len(p.Tree.Tokens)
	for p.Tree.Tokens[p.At-1].Is(";") {
		p.At--
	}
	return true
}

// switchesTriggers reports whether the first action of ALTER TABLE enables or disables triggers.
func (p statementParser) switchesTriggers() bool {
	p.ifExists()
	p.Accept("ONLY")
	for p.Peek(1).Is(".") {
		p.At += 2
	}

	return (p.Peek(1).Is("ENABLE") || p.Peek(1).Is("DISABLE")) &&
		(p.Peek(2).Is("TRIGGER") || p.Peek(3).Is("TRIGGER"))
}
