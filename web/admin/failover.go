package admin

// failoverActions are the forms of the cluster page that lead clients to a working node.
var failoverActions = map[string]action{
	"failover-haproxy":    {op: "cluster.failover.haproxy", show: true, input: texts()},
	"failover-keepalived": {op: "cluster.failover.keepalived", show: true, input: texts("address")},
	"failover-dns": {op: "cluster.failover.dns", show: true, input: func(_ *call, f form) (any, error) {
		return object{"apply": f.on("apply"), "off": f.on("off")}, nil
	}},
	"node-prefer": {op: "cluster.prefer", subject: by("node"), input: texts("node")},
	"node-prefer-off": {op: "cluster.prefer", input: func(*call, form) (any, error) {
		return object{"off": true}, nil
	}},
}
