package sieve

import "slices"

type (
	command func(*run)
	test    func(*run) bool
)

// definition says which extension provides a command or a test, and how to compile it.
type definition[T any] struct {
	extension string
	compile   func(*call) T
}

var commands = map[string]definition[command]{
	"stop":         {"", stopCommand},
	"keep":         {"", keepCommand},
	"discard":      {"", discardCommand},
	"redirect":     {"", redirectCommand},
	"fileinto":     {"fileinto", fileintoCommand},
	"reject":       {"reject", rejectCommand},
	"ereject":      {"ereject", rejectCommand},
	"vacation":     {"vacation", vacationCommand},
	"notify":       {"enotify", notifyCommand},
	"setflag":      {"imap4flags", flagCommand},
	"addflag":      {"imap4flags", flagCommand},
	"removeflag":   {"imap4flags", flagCommand},
	"set":          {"variables", setCommand},
	"include":      {"include", includeCommand},
	"return":       {"include", returnCommand},
	"global":       {"include", globalCommand},
	"error":        {"ihave", errorCommand},
	"addheader":    {"editheader", addheaderCommand},
	"deleteheader": {"editheader", deleteheaderCommand},
}

var tests = map[string]definition[test]{
	"true":                     {"", constantTest},
	"false":                    {"", constantTest},
	"not":                      {"", notTest},
	"allof":                    {"", listTest},
	"anyof":                    {"", listTest},
	"size":                     {"", sizeTest},
	"exists":                   {"", existsTest},
	"header":                   {"", headerTest},
	"address":                  {"", addressTest},
	"envelope":                 {"envelope", envelopeTest},
	"body":                     {"body", bodyTest},
	"date":                     {"date", dateTest},
	"currentdate":              {"date", currentdateTest},
	"string":                   {"variables", stringTest},
	"hasflag":                  {"imap4flags", hasflagTest},
	"ihave":                    {"ihave", ihaveTest},
	"duplicate":                {"duplicate", duplicateTest},
	"environment":              {"environment", environmentTest},
	"spamtest":                 {"spamtest", spamTest},
	"mailboxexists":            {"mailbox", mailboxexistsTest},
	"mailboxidexists":          {"mailboxid", mailboxidexistsTest},
	"specialuse_exists":        {"special-use", specialuseExistsTest},
	"valid_notify_method":      {"enotify", validNotifyMethodTest},
	"notify_method_capability": {"enotify", notifyCapabilityTest},
}

// compiler holds what is known about the script so far.
type compiler struct {
	required    map[string]bool
	isGlobal    map[string]bool // by the name of each variable that was assigned or declared
	regexSize   int
	recipients  []string
	syntax      Syntax
	gnuLine     int  // see [Script.GNULine]
	mentionsGNU bool // a variable may bring a [gnuToken] into an expression
	lacking     bool // an ihave has asked for an extension that is missing
}

func newCompiler() *compiler {
	return &compiler{isGlobal: map[string]bool{}, required: map[string]bool{
		"": true, "comparator-i;octet": true, "comparator-i;ascii-casemap": true,
	}}
}

var impliedExtensions = map[string]string{"vacation-seconds": "vacation", "spamtestplus": "spamtest"}

// requirements reads the require commands at the start of a script, and returns the other commands.
func (c *compiler) requirements(nodes []*node) []*node {
	for ; len(nodes) > 0 && nodes[0].name == "require"; nodes = nodes[1:] {
		call := c.call(nodes[0])
		names := call.next(listKind, "the names of extensions")
		for i, name := range names.strings {
			if !slices.Contains(extensions, name) {
				failAt(names.lines[i], "the extension %.60q is not supported; remove it and its uses", name)
			}
			c.enable(name)
		}
		call.finish()
	}
	return nodes
}

func (c *compiler) enable(extension string) {
	c.required[extension] = true
	c.required[impliedExtensions[extension]] = true
}

func (c *compiler) block(nodes []*node) command {
	var all []command
	for len(nodes) > 0 {
		n, length := nodes[0], 1
		switch n.name {
		case "require":
			failAt(n.line, "require must come before all other commands")
		case "elsif", "else":
			failAt(n.line, "%s must follow an if or elsif", n.name)
		case "if":
			for length < len(nodes) && nodes[length-1].name != "else" &&
				(nodes[length].name == "elsif" || nodes[length].name == "else") {
				length++
			}
			all = append(all, c.conditional(nodes[:length]))
		default:
			all = append(all, c.command(n))
		}
		nodes = nodes[length:]
	}
	return func(r *run) {
		for i := 0; i < len(all) && !r.stopped && !r.returned; i++ {
			all[i](r)
		}
	}
}

// conditional compiles an if with its elsif and else branches.
func (c *compiler) conditional(branches []*node) command {
	conditions, blocks := make([]test, len(branches)), make([]command, len(branches))
	for i, n := range branches {
		if len(n.arguments) > 0 {
			failAt(n.line, "unexpected %s after %s", n.arguments[0].token, n.name)
		}
		if n.name != "else" {
			conditions[i] = c.test(n.tests[0])
		}
		blocks[i] = c.block(n.block)
	}
	return func(r *run) {
		for i, holds := range conditions {
			if holds == nil || holds(r) {
				blocks[i](r)
				return
			}
		}
	}
}

func (c *compiler) command(n *node) command {
	do, err := compileNode(c, n, commands, "command")
	if err != nil {
		return func(*run) { panic(abort{err}) }
	}
	line := n.line
	return func(r *run) { r.step(line); do(r) }
}

func (c *compiler) test(n *node) test {
	holds, err := compileNode(c, n, tests, "test")
	if err != nil {
		return func(*run) bool { panic(abort{err}) }
	}
	line := n.line
	return func(r *run) bool { r.step(line); return holds(r) }
}

// compileNode compiles a command or a test. After an ihave that fails, a mistake may be the use of
// that extension, so it is returned and counts only if the node runs (RFC 5463 section 4).
func compileNode[T any](c *compiler, n *node, known map[string]definition[T], what string) (_ T, deferred error) {
	if c.lacking {
		defer catch(&deferred)
	}
	d, ok := known[n.name]
	if !ok {
		failAt(n.line, "unknown %s %.60q", what, n.name)
	}
	call := c.call(n)
	call.need(d.extension, n.name)
	for _, operand := range n.tests {
		call.operands = append(call.operands, c.test(operand))
	}
	compiled := d.compile(call)
	call.finish()
	return compiled, nil
}
