package bind

import (
	"strings"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var sessionFunctions = syntax.NewKeywords("current_setting set_config pg_notify")

// onSession binds the functions for settings, notifications and transactions, in a database of the
// dialect postgresql. Elsewhere, the catalogue has most of them.
func (b *binder) onSession(n *syntax.Call) (value, bool) {
	locks := inBoth(n.Name.Name) && (b.System == nil || b.locksInside) ||
		n.Name.Name == "txid_current" && b.defining && !b.stored
	if !b.exact() || !locks && !sessionFunctions.Has(n.Name.Name) {
		return value{}, false
	}
	c := b.invocation(n)
	name := strings.TrimPrefix(c.name, builtin.Prefix)
	t := b.apply(c, sqlfunc.All[name].Signature, types.Strict)
	b.Replace(c, call(name, b.sqls(c.args)...))
	return value{Type: t, name: c.name}, true
}
