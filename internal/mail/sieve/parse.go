package sieve

// node is a command or a test, as the grammar sees it (RFC 5228 section 8.2).
type node struct {
	name      string
	line      int
	arguments []argument
	tests     []*node
	block     []*node
	hasBlock  bool
}

type argument struct {
	token
	strings []string // of a string or a list
	lines   []int    // of the strings
}

type parser struct {
	scanner  scanner
	ahead    token
	lastLine int // where the previous token ended
}

func parse(source string) []*node {
	p := parser{scanner: newScanner(source)}
	p.advance()
	commands := p.commands(0)
	if p.ahead.kind != endKind {
		failAt(p.ahead.line, "expected a command, found %s", p.ahead)
	}
	return commands
}

func (p *parser) advance() token {
	t := p.ahead
	p.lastLine = p.scanner.line
	p.ahead = p.scanner.next()
	return t
}

func (p *parser) accept(k kind) bool {
	found := p.ahead.kind == k
	if found {
		p.advance()
	}
	return found
}

func (p *parser) expect(k kind, description string) token {
	if p.ahead.kind != k {
		failAt(p.lastLine, "expected %s, found %s", description, p.ahead)
	}
	return p.advance()
}

func (p *parser) commands(depth int) (all []*node) {
	for p.ahead.kind == nameKind {
		n := p.node(depth)
		if n.hasBlock = p.accept("{"); n.hasBlock {
			n.block = p.commands(depth + 1)
			if p.ahead.kind == endKind {
				failAt(n.line, `the block has no closing "}"`)
			}
			p.expect("}", `a command or "}"`)
		} else if n.name == "if" || n.name == "elsif" || n.name == "else" {
			p.expect("{", `"{"`)
		} else {
			p.expect(";", `";"`)
		}
		all = append(all, n)
	}
	return all
}

// node reads a name with its arguments and tests. It reads tests only where they are allowed, so
// that a missing semicolon is reported as such.
func (p *parser) node(depth int) *node {
	name := p.expect(nameKind, "a test")
	if depth > maxNesting {
		failAt(name.line, "blocks and tests can be nested at most %d deep", maxNesting)
	}
	n := &node{name: name.text, line: name.line, arguments: p.arguments()}
	switch n.name {
	case "if", "elsif", "not":
		n.tests = []*node{p.node(depth + 1)}
	case "allof", "anyof":
		p.expect("(", `"("`)
		for more := true; more; more = p.accept(",") {
			n.tests = append(n.tests, p.node(depth+1))
		}
		p.expect(")", `"," or ")"`)
	}
	return n
}

func (p *parser) arguments() (all []argument) {
	for {
		a := argument{token: p.ahead}
		switch {
		case p.accept(tagKind), p.accept(numberKind):
		case p.accept(stringKind):
			a.strings, a.lines = []string{a.text}, []int{a.line}
		case p.accept("["):
			a.kind = listKind
			for more := true; more; more = p.accept(",") {
				item := p.expect(stringKind, "a string")
				a.strings, a.lines = append(a.strings, item.text), append(a.lines, item.line)
			}
			p.expect("]", `"," or "]"`)
		default:
			return all
		}
		all = append(all, a)
	}
}
