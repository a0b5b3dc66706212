package admin

import (
	"strings"
	"time"

	"trivet/web"
)

// alertActions are the forms that configure and test alerts.
var alertActions = map[string]action{
	"alert-test": {op: "alert.test", input: texts()},
	"alert-set": {op: "alert.set", input: func(_ *call, f form) (any, error) {
		in := object{"mail": append([]string{}, f.addresses("mail")...), "push": f.on("push"),
			"mute": append([]string{}, f.list("mute")...), "ntp": f.text("ntp"),
			"every": f.text("every"), "administrators": f.on("administrators")}
		if f.text("webhook") != "" || f.on("no_webhook") { // the page never shows the stored URL, so empty keeps it
			in["webhook"] = f.text("webhook")
		}
		return in, nil
	}},
}

type alertsPage struct {
	Mail, Mute, Unsent    []string
	Administrators, Kinds []string
	Webhook, NTP, Every   string
	Push                  bool
	Firing                findings
}

// Joined formats a list for a form field.
func (alertsPage) Joined(list []string) string { return strings.Join(list, ", ") }

func loadAlerts(c *call) (any, error) {
	var p alertsPage
	err := c.ask("alert.show", object{}, &p)
	if every, invalid := time.ParseDuration(p.Every); invalid == nil {
		p.Every = web.Duration(every)
	}
	return &p, err
}
