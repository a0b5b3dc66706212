package admin

import "time"

// Only system administrators restore, because an account returns with its rights in all domains.
var restoreActions = map[string]action{
	"removed-account": {op: "account.restore", input: removedInput("name", "as"), show: true},
	"removed-domain":  {op: "domain.restore", input: removedInput("name"), show: true},
}

// removedInput is like [texts], and adds the number in the field "id".
func removedInput(fields ...string) func(*call, form) (any, error) {
	return func(_ *call, f form) (any, error) {
		id, err := f.whole("id")
		in := object{"id": id}
		for _, name := range fields {
			in[name] = f.text(name)
		}
		return in, err
	}
}

// removedRow describes an account or a domain that can be restored.
type removedRow struct {
	Kind, Name string
	ID         int64
	Removed    time.Time
}

// loadRemoved sets c.Removed to the accounts or domains that the visitor can restore.
func (c *call) loadRemoved(kind string) error {
	if !c.scope.all {
		return nil
	}
	return c.ask("removal.list", object{"name": kind}, &c.Removed)
}
