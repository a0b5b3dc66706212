package admin

import (
	"cmp"
	"math"
	"strings"

	"trivet/storage"
)

// routeActions are the forms that change routes for outgoing mail.
var routeActions = map[string]action{
	"route-set": {op: "route.set", input: changedRoute},
	"route-remove": {op: "route.remove", input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("domain"), "sender": f.on("sender")}, nil
	}},
}

// smarthostPort is the default port of a smarthost (RFC 6409).
const smarthostPort = 587

// changedRoute builds a route from a form. If the host is unchanged, empty fields keep their
// values; the operation itself keeps the password.
func changedRoute(c *call, f form) (any, error) {
	port, err := f.whole("port")
	if port > math.MaxUint16 {
		return nil, invalid("admin.form-port", port)
	}
	var routes []storage.QueueRoute
	err = cmp.Or(err, c.ask("route.list", object{}, &routes))
	domain, host, sender := f.text("domain"), f.text("host"), f.text("of") == "sender"
	in := object{"domain": domain, "sender": sender, "host": host, "port": smarthostPort,
		"tls": "verify", "user": "", "password": f.Get("password")}
	for _, r := range routes {
		if r.Sender == sender && strings.EqualFold(r.Domain, domain) &&
			strings.EqualFold(r.Host, host) {
			in["port"], in["tls"], in["user"] = r.Port, r.TLS, r.User
		}
	}
	return f.overlay(in, object{"port": cmp.Or(port, smarthostPort), "tls": f.text("tls"),
		"user": f.text("user")}), err
}

func loadRoutes(c *call) (any, error) {
	var routes []storage.QueueRoute
	err := c.ask("route.list", object{}, &routes)
	return routes, err
}
