package mailbox

import "trivet/storage/engine"

// ruleForwards selects the forwarding actions a in the documents r of mail_rules.
const ruleForwards = ` FROM mail_rules r, json_tree(iif(json_valid(r.rules), r.rules, '[]')) a
	WHERE instr(lower(r.rules), ?1) AND iif(a.type = 'object', a.value ->> 'do', '') = 'forward'`

const ruleOf = `'mail rule of ' || (SELECT address FROM account WHERE id = r.account_id)`

var (
	filterMentions = engine.SQLMentions("SELECT lower(trim(forward)), "+ruleOf+
		" FROM mail_filter r WHERE instr(lower(forward), ?)",
		"UPDATE mail_filter SET forward = '' WHERE lower(trim(forward)) = ?")
	ruleMentions = engine.Mentions{
		Find: engine.SQLMentions(
			"SELECT lower(trim(a.value ->> 'value')), "+ruleOf+ruleForwards, "").Find,
		Clear: clearRuleForwards,
	}
)

// clearRuleForwards deletes the actions that forward to an address, one at a time because each
// deletion shifts the paths of those behind it.
func clearRuleForwards(t *engine.Tx, address string) error {
	for {
		n, err := t.DB.Exec(`UPDATE mail_rules SET rules = json_remove(rules, found.path)
			FROM (SELECT r.account_id AS id, a.fullkey AS path`+ruleForwards+`
			AND iif(a.type = 'object', lower(trim(a.value ->> 'value')), '') = ?1 LIMIT 1) found
			WHERE account_id = found.id`, address)
		if err != nil || n == 0 {
			return err
		}
	}
}
