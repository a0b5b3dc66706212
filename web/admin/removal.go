package admin

import (
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// aliasPlan says what the removal of an account does to the aliases that lead to it.
type aliasPlan struct {
	ID      string
	Aliases []aliasFate
}

type aliasFate struct {
	Address string
	After   []string // the targets; without any, the alias is removed
}

// aliasPlan returns the plan for an account. It fails if an alias is not the visitor's to change.
func (c *call) aliasPlan(address string) (plan aliasPlan, _ error) {
	if err := c.ask("alias.dependent.list", object{"name": address}, &plan); err != nil {
		return plan, err
	}
	if slices.ContainsFunc(plan.Aliases, func(a aliasFate) bool { return !c.mayChange(accountEntry{Scope: a.Address}) }) {
		return aliasPlan{}, web.Refusal(storage.KindDenied, "removed.alias-beyond")
	}
	return plan, nil
}

// fateOfAliases returns what the question before an account's removal or erasure says of its aliases, and notes in
// the form that it has said so.
func fateOfAliases(c *call, f form, address string) (sentences []string, _ error) {
	plan, err := c.aliasPlan(address)
	if err != nil {
		return nil, err
	}

	for _, a := range plan.Aliases {
		if len(a.After) == 0 {
			sentences = append(sentences, c.T("removed.alias-goes", a.Address))
		} else {
			sentences = append(sentences, c.T("removed.alias-stays", a.Address, strings.Join(a.After, ", ")))
		}
	}

	f.Set("aliases", plan.ID)
	return sentences, nil
}

func accountRemoval(c *call, f form) (any, error) {
	_, err := c.aliasPlan(f.text("address"))
	return object{"name": f.text("address"), "aliases": f.text("aliases")}, err
}
