package mail

import (
	"encoding/json"
	"net/http"
	"slices"

	"trivet/web/mail/ruleform"
)

// shownRule records the rule with which its editor began. The form has it in the field "shown".
type shownRule struct {
	Form ruleform.Form
	Keys []string // of all rules
}

// String returns the value of the field.
func (s shownRule) String() string {
	data, _ := json.Marshal(s) // cannot fail for these types
	return string(data)
}

func postedShownRule(r *http.Request) (s shownRule) {
	if json.Unmarshal([]byte(r.PostFormValue("shown")), &s) != nil {
		return shownRule{}
	}
	return s
}

// successor finds the new version of a rule whose key is gone: a new key in its place, among as many rules. Rules have no
// ids, so that could also be another rule. The merged form is therefore shown before it is saved.
func (s shownRule) successor(key string, keys []string) (int, bool) {
	n := slices.Index(s.Keys, key)
	return n, n >= 0 && len(keys) == len(s.Keys) && !slices.Contains(s.Keys, keys[n])
}

// rebase returns the editor's form after its rule was changed elsewhere. If the rule is gone, saving again adds one.
func (p *rulesPage) rebase(shown shownRule, typed ruleform.Form) ruleform.Form {
	n, found := shown.successor(p.Key, p.Keys)
	if !found {
		p.Key, p.Shown = "", ""
		return typed
	}

	return ruleform.Merge(shown.Form, p.edit(n), typed)
}

// edit makes the editor begin with a stored rule, and returns its form.
func (p *rulesPage) edit(n int) ruleform.Form {
	p.Key, p.Shown = p.Keys[n], shownRule{p.All[n], p.Keys}.String()
	return p.All[n]
}
