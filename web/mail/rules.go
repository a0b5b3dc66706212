package mail

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"trivet/rule"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/ruleform"
)

const rulesPath = "/mail/settings/filters"

// rulesPage is the list of an account's rules, or the editor of one.
type rulesPage struct {
	All     []ruleform.Form
	Keys    []string       // of All
	Version string         // of all rules, for the form that applies them
	Edited  *ruleform.Form // nil: the list is shown
	Key     string         // of the edited rule; empty for a new one
	Shown   string         // see shownRule
}

func versionOf(rules []rule.Rule) string {
	sum := sha256.Sum256(fmt.Append(nil, rules))
	return hex.EncodeToString(sum[:8])
}

// ruleKeys returns the names of rules in links and forms. A key follows from the content, so it
// survives changes to other rules, and names nothing once its own rule has changed.
func ruleKeys(rules []rule.Rule) []string {
	keys, copies := make([]string, len(rules)), map[string]int{}
	for i := range rules {
		content := versionOf(rules[i : i+1])
		copies[content]++
		keys[i] = fmt.Sprintf("%s-%d", content, copies[content])
	}
	return keys
}

// ruleIndex finds the rule with a key.
func ruleIndex(keys []string, key string) (int, bool) {
	n := slices.Index(keys, key)
	return n, n >= 0
}

// rulesPage returns the page that the URL asks for, or the posted form with a row added or removed.
func (m *settingsPages) rulesPage(r *http.Request, v *web.Visit) (*rulesPage, error) {
	rules, err := m.store.Rules(r.Context(), v.Account.ID)
	p := &rulesPage{Version: versionOf(rules), Keys: ruleKeys(rules), Key: r.FormValue("edit")}
	for _, one := range rules {
		p.All = append(p.All, ruleform.Of(one))
	}
	form := ruleform.Read(r.Form)
	switch n, stored := ruleIndex(p.Keys, p.Key); {
	case r.PostForm.Has("match"):
		if p.Shown = r.PostFormValue("shown"); !stored && r.PostForm.Has("do") {
			form = p.rebase(postedShownRule(r), form)
		}
		if group, row, remove := strings.Cut(r.PostFormValue("row"), "-"); remove {
			form.RemoveRow(int(parseID(group)), int(parseID(row)))
		} else if group != "" {
			form.AddRow(int(parseID(group)))
		}
	case stored:
		form = p.edit(n)
	case p.Key != "":
		return nil, errRulesChanged
	case r.Form.Has("edit"):
		form.AddRow(0)
	case !r.Form.Has("from"):
		return p, err
	}
	p.Edited = &form
	return p, err
}

// currentRules returns the visitor's rules, their keys and the own folders. It fails if the form has an
// outdated version. It drops moves into deleted folders, because that mail stays in the inbox.
func (m *settingsPages) currentRules(r *http.Request, v *web.Visit) ([]rule.Rule, []string, folderList, error) {
	folders, err := m.folders(r.Context(), v)
	if err != nil {
		return nil, nil, nil, err
	}
	folders = folders.Own()
	rules, err := m.store.Rules(r.Context(), v.Account.ID)
	if seen := r.PostFormValue("version"); err == nil && seen != "" && seen != versionOf(rules) {
		err = errRulesChanged
	}
	keys := ruleKeys(rules)
	for i := range rules {
		rules[i].Then = slices.DeleteFunc(rules[i].Then, func(a rule.Action) bool {
			return a.Do == rule.FileInto && folders.ByID(a.Mailbox).ID == 0
		})
	}
	return rules, keys, folders, err
}

var errRulesChanged = web.Refusal(storage.KindExists, "mail.problem-rules-changed")

// changeRules adds, saves, moves, switches or removes a rule.
func (m *settingsPages) changeRules(r *http.Request, v *web.Visit) error {
	rules, keys, folders, err := m.currentRules(r, v)
	if err != nil {
		return err
	}
	verb, key, _ := strings.Cut(r.PostFormValue("do"), ":")
	switch n, valid := ruleIndex(keys, key); {
	case verb == "add":
		rules = append(rules, rule.Rule{})
		rules[len(rules)-1], err = postedRule(r, folders)
	case !valid && verb == "save":
		if _, merges := postedShownRule(r).successor(key, keys); merges {
			return web.Refusal(storage.KindExists, "mail.problem-rule-merged")
		}
		return web.Refusal(storage.KindExists, "mail.problem-rule-changed")
	case !valid:
		return errRulesChanged
	case verb == "save":
		rules[n], err = postedRule(r, folders)
	case verb == "remove":
		err = web.Ask(r, web.Question{Text: v.T("mail.rule-confirm"), Button: "mail.remove", Back: rulesPath})
		rules = slices.Delete(rules, n, n+1)
	case verb == "switch":
		rules[n].Disabled = !rules[n].Disabled
	case verb == "up" && n > 0:
		rules[n-1], rules[n] = rules[n], rules[n-1]
	case verb == "down" && n+1 < len(rules):
		rules[n+1], rules[n] = rules[n], rules[n+1]
	default:
		return errRulesChanged
	}
	if err != nil {
		return err
	}

	if err := m.store.SetRules(r.Context(), v.Account.ID, rules); err != nil {
		return explainInvalid(err, "mail.problem-contact")
	}
	if l, named := label.New(r.PostFormValue("label")); named {
		return m.addLabel(r.Context(), v, l)
	}
	return nil
}

func postedRule(r *http.Request, folders folderList) (rule.Rule, error) {
	form := ruleform.Read(r.PostForm)
	one, problem := form.Rule()
	switch {
	case problem != nil:
		return one, web.Refusal(storage.KindInvalid, "mail.problem-"+problem.Kind, problem.Text)
	case form.Mailbox != 0 && folders.ByID(form.Mailbox).ID == 0:
		return one, web.Refusal(storage.KindInvalid, "mail.problem-rule-folder")
	}
	return one, nil
}

// applyRules runs one rule, or all, on the mail in a folder. Nothing is forwarded.
func (m *settingsPages) applyRules(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	rules, keys, _, err := m.currentRules(r, v)
	if err != nil {
		return err
	}
	if n, one := ruleIndex(keys, r.PostFormValue("rule")); one {
		rules = rules[n : n+1]
		rules[0].Disabled = false
	} else if r.PostFormValue("rule") != "" {
		return errRulesChanged
	}
	matched, moves, err := m.user(v).ApplyRules(r.Context(), parseID(r.PostFormValue("mailbox")), rules)
	if err != nil {
		return err
	}
	result := actionResult{Action: "rules"}
	result.addUndo(moves)
	result.Count = matched
	return redirect(w, r, result.addTo(rulesPath))
}
