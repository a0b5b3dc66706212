package admin

import (
	"errors"
	"regexp"
	"strings"

	"trivet/storage"
)

// ProblemText returns the action's error in the visitor's language.
func (v view) ProblemText() string {
	summary, _ := v.Wrong(v.unhinted())
	return summary
}

// ProblemNode returns the original English error if ProblemText is only a generic translation.
func (v view) ProblemNode() string {
	_, more := v.Wrong(v.unhinted())
	return more
}

// unhinted returns the action's error without its hint, unless both are translated together.
func (v view) unhinted() error {
	var typed *storage.Error
	if !errors.As(v.Problem, &typed) || v.translated() {
		return v.Problem
	}
	short := *typed
	short.Hint = ""
	return &short
}

// translated reports whether the catalogue has the action's error in a language other than English.
func (v view) translated() bool {
	_, english := v.Wrong(v.Problem)
	return v.Language != "en" && english == ""
}

// ProblemHint returns the error's hint without the parts that name commands or flags. ProblemRoom
// links to the equivalent page instead.
func (v view) ProblemHint() string {
	var typed *storage.Error
	if !errors.As(v.Problem, &typed) || v.translated() {
		return ""
	}
	var parts []string
	for part := range strings.SplitSeq(typed.Hint, "; ") {
		if !strings.Contains(part, "'trivet ") && !strings.Contains(part, "--") {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, "; ")
}

// commandSections maps a command to the section that offers the same functions.
var commandSections = map[string]string{"account": "accounts", "alias": "addresses", "backup": "backups", "ban": "bans", "certificate": "certificates", "cluster": "cluster",
	"database": "databases", "device": "relay", "domain": "domains", "forward": "addresses", "group": "addresses", "queue": "queue", "report": "reports", "route": "routes", "secondary": "relay",
	"settings": "settings", "spam": "spam", "trace": "trace"}

var hintedCommand = regexp.MustCompile(`'trivet ([a-z]+)`)

// ProblemRoom returns the section equivalent to the command in the error's hint. It returns nil if
// there is none, if it is the current page, or if the visitor may not see it.
func (v view) ProblemRoom() *section {
	var typed *storage.Error
	if !errors.As(v.Problem, &typed) {
		return nil
	}
	command := hintedCommand.FindStringSubmatch(typed.Hint)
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
