package admin

import "trivet/storage"

// banActions are the forms that ban networks and lift bans.
var banActions = map[string]action{
	"ban-add": {op: "ban.add", input: func(c *call, f form) (any, error) {
		network, err := network(f.text("network"))
		if err != nil {
			return nil, err
		}
		length, err := f.hours("hours")
		in := object{"network": network, "reason": f.text("reason"), "force": f.on("force")}
		if length > 0 {
			in["expires"] = c.now.Add(length)
		}
		return in, err
	}},
	"ban-lift": {op: "ban.lift", sure: "admin.sure-lift", asksOf: "network", input: texts("network")},
}

func loadBans(c *call) (any, error) {
	var list []struct {
		storage.Ban
		Lockout bool
	}
	err := c.ask("ban.list", object{"lockouts": true}, &list)
	return list, err
}
