package control

import "encoding/json"

// reversal says which request makes an operation do the opposite of its name, and what that is called.
type reversal struct {
	key  string
	when bool // whether the key is then true or a text
	name string
}

var reversals = map[string]reversal{
	"account.disable":      {"disabled", false, "account.enable"},
	"archive.auditor":      {"remove", true, "archive.auditor.remove"},
	"cluster.name":         {"forget", true, "cluster.name.forget"},
	"cluster.prefer":       {"off", true, "cluster.prefer.off"},
	"database.grant":       {"privilege", false, "database.revoke"},
	"database.inbox":       {"remove", true, "database.inbox.remove"},
	"domain.administrator": {"remove", true, "domain.administrator.remove"},
	"domain.publish":       {"off", true, "domain.publish.off"},
	"imap.submitter":       {"undo", true, "imap.submitter.remove"},
	"imap.withhold":        {"undo", true, "imap.offer"},
	"site.grant":           {"role", false, "site.revoke"},
}

// AuditName returns the name under which the audit log records a request, such as account.enable for one that
// asks account.disable to enable an account.
func AuditName(operation string, body []byte) string {
	r, reversible := reversals[operation]
	var in map[string]any
	if !reversible || json.Unmarshal(body, &in) != nil {
		return operation
	}

	value := in[r.key]
	if isSet := value != nil && value != false && value != ""; isSet == r.when {
		return r.name
	}
	return operation
}
