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
	"route-remove": {op: "route.remove", sure: "admin.sure", asksOf: "domain", input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("domain"), "sender": f.on("sender")}, nil
	}},
}

// changedRoute builds a route from a form. If the host is unchanged, empty fields keep their
// values; the operation itself keeps the secrets.
func changedRoute(c *call, f form) (any, error) {
	port, portErr := f.whole("port")
	if port > math.MaxUint16 {
		return nil, invalid("admin.form-port", port)
	}
	connections, connectionsErr := f.whole("connections")
	rate, rateErr := f.whole("rate")
	oauth, fileErr := f.optional("oauth")
	r, err := routeBefore(c, f)

	in := object{"domain": r.Domain, "sender": r.Sender, "share": f.text("of") == "shared", "host": r.Host,
		"port": r.Port, "tls": r.TLS, "implicit_tls": r.ImplicitTLS, "user": r.User,
		"connections": r.Connections, "rate": r.Rate, "send_as": r.SendAs, "one_signature": r.OneSignature,
		"password": f.Get("password"), "oauth": oauth, "check": f.on("check")}
	filled := object{"port": cmp.Or(port, int64(r.Port)), "tls": f.text("tls"), "user": f.text("user"),
		"connections": connections, "rate": rate, "send_as": f.text("send_as"),
		"one_signature": f.text("one_signature") == "one"}
	return f.overlay(in, filled), cmp.Or(portErr, connectionsErr, rateErr, fileErr, err)
}

// routeBefore returns the route that a form changes, or the defaults for a new one.
func routeBefore(c *call, f form) (storage.QueueRoute, error) {
	route := storage.QueueRoute{Domain: f.text("domain"), Host: f.text("host"), Sender: f.text("of") == "sender", TLS: "verify"}
	route.Shared = f.text("of") == "shared"
	route.Port = route.DefaultPort()

	var routes []storage.QueueRoute
	err := c.ask("route.list", object{}, &routes)
	for _, r := range routes {
		if r.Sender == route.Sender && strings.EqualFold(r.Domain, route.Domain) && strings.EqualFold(r.Host, route.Host) {
			return r, nil
		}
	}
	return route, err
}

func loadRoutes(c *call) (any, error) {
	var routes []storage.QueueRoute
	err := c.ask("route.list", object{}, &routes)
	return routes, err
}
