package sieve

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/mail"
	"trivet/rule"
	"trivet/storage"
)

func (p *page) convertRules() (string, error) {
	rules, rulesErr := p.cfg.Store.Rules(p.ctx, p.account)
	folders, err := p.user.Mailboxes(p.ctx)
	return convert(rules, folders), cmp.Or(rulesErr, err)
}

const preamble = `require ["fileinto", "copy", "imap4flags", "special-use", "comparator-i;unicode-casemap"];

# rule:[Leave junk alone]
if exists "X-Spam-Flag" {
    stop;
}
`

// convert writes rules as a script. It names them in comments, as Roundcube does.
func convert(rules []rule.Rule, folders mail.Mailboxes) string {
	var b strings.Builder
	b.WriteString(preamble)
	for i, r := range rules {
		test := convertCondition(r.If)
		if r.Disabled {
			test = "false # " + test + "\n"
		} else {
			test += " "
		}
		fmt.Fprintf(&b, "\n# rule:[%s]\nif %s{\n", cmp.Or(r.Name, fmt.Sprint(i+1)), test)
		for _, line := range convertActions(r, folders) {
			b.WriteString("    " + line + "\n")
		}
		b.WriteString("}\n")
	}
	return b.String()
}

// convertActions puts the flags first, because fileinto uses those that are set at that point.
func convertActions(r rule.Rule, folders mail.Mailboxes) (lines []string) {
	var filing []string
	for _, a := range r.Then {
		switch a.Do {
		case rule.Flag:
			lines = append(lines, `addflag "\\Flagged";`)
		case rule.MarkSeen:
			lines = append(lines, `addflag "\\Seen";`)
		case rule.Label:
			lines = append(lines, "addflag "+quote(a.Value)+";")
		case rule.Forward:
			lines = append(lines, "redirect :copy "+quote(a.Value)+";")
		case rule.FileInto:
			filing = []string{"fileinto " + quote(cmp.Or(folders.ByID(a.Mailbox).Name, storage.Inbox)) + ";"}
		case rule.Trash:
			filing = []string{`addflag "\\Seen";`, `fileinto :specialuse "\\Trash" "Trash";`}
		}
	}
	lines = append(lines, filing...)
	if r.Does(rule.Stop) {
		lines = append(lines, "stop;")
	} else if filing != nil {
		lines = append(lines, "# Unlike with rules, later flags miss this copy, and a later fileinto adds one.")
	}
	return lines
}

func convertCondition(c rule.Condition) string {
	if c.Not {
		c.Not = false
		return "not " + convertCondition(c)
	}
	var parts []string
	switch c.Test {
	case rule.Over, rule.Under:
		return fmt.Sprintf("size :%s %d", c.Test, c.Size)
	case rule.AllOf, rule.AnyOf:
		for _, part := range c.Of {
			parts = append(parts, convertCondition(part))
		}
		return join(c.Test, parts)
	}
	for _, name := range c.Headers {
		parts = append(parts, fieldTests(c, strings.ToLower(name))...)
	}
	return join(rule.AnyOf, parts)
}

// fieldTests returns the tests of which one holds if a header field meets a condition.
func fieldTests(c rule.Condition, name string) []string {
	test := func(start, value string) string {
		if strings.ContainsFunc(value, func(r rune) bool { return r > '~' }) {
			start += ` :comparator "i;unicode-casemap"`
		}
		return start + " " + quote(name) + " " + quote(value)
	}
	switch {
	case c.Test == rule.Exists:
		return []string{"exists " + quote(name)}
	case c.Test == rule.Contains:
		return []string{test("header :contains", c.Value)}
	case slices.Contains([]string{"from", "to", "cc"}, name):
		return []string{test("header :is", c.Value), test("address :is", c.Value)}
	case name == "subject":
		return []string{test("header :is", c.Value)}
	}
	return []string{test("header :is", c.Value), test("header :contains", "<"+c.Value+">")}
}

func join(by rule.Test, tests []string) string {
	if len(tests) == 1 {
		return tests[0]
	}
	return string(by) + " (" + strings.Join(tests, ", ") + ")"
}

func quote(s string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"` }
