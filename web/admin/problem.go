package admin

import "regexp"

// ProblemText returns the action's error in the visitor's language.
func (v view) ProblemText() string {
	summary, _ := v.Wrong(v.Problem)
	return summary
}

// ProblemNode returns the error in English if ProblemText is only a generic text.
func (v view) ProblemNode() string {
	_, more := v.Wrong(v.Problem)
	return more
}

// commandSections maps a command to the section that offers the same functions.
var commandSections = map[string]string{"account": "accounts", "alias": "addresses", "backup": "backups", "ban": "bans", "certificate": "certificates", "cluster": "cluster",
	"database": "databases", "device": "relay", "domain": "domains", "forward": "addresses", "group": "addresses", "queue": "queue", "report": "reports", "route": "routes", "secondary": "relay",
	"settings": "settings", "spam": "spam", "trace": "trace"}

var hintedCommand = regexp.MustCompile(`'trivet ([a-z]+)`)

// ProblemRoom returns the section equivalent to the command that the error names. It returns nil if
// there is none, if it is the current page, or if the visitor may not see it.
func (v view) ProblemRoom() *section {
	command := hintedCommand.FindStringSubmatch(v.Problem.Error())
	if command == nil {
		return nil
	}
	for _, g := range v.Groups {
		for _, r := range g.Rooms {
			if r.path == "/admin/"+commandSections[command[1]] && !v.In(r.path) {
				return r
			}
		}
	}
	return nil
}
