package admin

import "fmt"

// settingsActions are the forms that preview and apply settings, set policies, and disable IMAP capabilities.
var settingsActions = map[string]action{
	"settings-try":   {op: "settings.try", show: true, input: settingsText},
	"settings-apply": {op: "settings.apply", show: true, input: settingsText},
	"user-policy":    {op: "policy.save", input: changedPolicies},
	"withhold": {op: "imap.withhold", input: func(_ *call, f form) (any, error) {
		return object{"account": f.text("account"), "client": f.text("client"), "capabilities": f.list("capabilities"), "undo": f.on("undo"), "strict": true}, nil
	}},
}

func settingsText(_ *call, f form) (any, error) { return object{"text": f.Get("text")}, nil }

// changedPolicies leaves out the values that the form only repeats, so that a default stays one.
func changedPolicies(c *call, f form) (any, error) {
	var now []struct{ Name, Value string }
	if err := c.ask("policy.list", object{}, &now); err != nil {
		return nil, err
	}

	var changed []object
	for _, p := range now {
		if value := f.text(p.Name); f.Has(p.Name) && value != p.Value {
			changed = append(changed, object{"name": p.Name, "value": value, "force": value == ""}) // an optional one may be emptied
		}
	}
	return changed, nil
}

// settingsPage holds the current settings as text, or the visitor's edited version.
type settingsPage struct {
	Text     string
	Changes  []string // made, or previewed in a dry run
	DryRun   bool
	Tried    bool
	Policies []struct {
		Name, Value string
		Overrides   []struct{ Host, Value string }
	}
	Withheld struct{ Accounts, Clients map[string][]string }
}

func loadSettings(c *call) (any, error) {
	p := settingsPage{Text: c.Form.Get("text"), DryRun: c.Result["dry_run"] == true}
	if changes, tried := c.Result["changes"].([]any); tried {
		p.Tried = true
		for _, item := range changes {
			if step, ok := item.(map[string]any); ok {
				p.Changes = append(p.Changes, fmt.Sprint(step["change"]))
			}
		}
	}
	if err := c.ask("policy.list", object{}, &p.Policies); err != nil {
		return p, err
	}
	if err := c.ask("imap.withheld", object{}, &p.Withheld); err != nil || p.Text != "" && (p.DryRun || c.Problem != nil) {
		return p, err
	}
	var now struct{ Text string }
	err := c.ask("settings.list", object{}, &now)
	p.Text = now.Text
	return p, err
}
