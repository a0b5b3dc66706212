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

var errAliasBeyond = web.Refusal(storage.KindDenied, "removed.alias-beyond")

// aliasPlan returns the plan for an account. It is empty and not allowed if an alias is not the visitor's to change.
func (c *call) aliasPlan(address string) (plan aliasPlan, allowed bool, _ error) {
	if err := c.ask("alias.dependent.list", object{"name": address}, &plan); err != nil {
		return plan, false, err
	}
	if slices.ContainsFunc(plan.Aliases, func(a aliasFate) bool { return !c.mayChange(accountEntry{Scope: a.Address}) }) {
		return aliasPlan{}, false, nil
	}
	return plan, true, nil
}

// describe returns a sentence for each alias of a plan.
func (c *call) describe(plan aliasPlan) (sentences []string) {
	for _, a := range plan.Aliases {
		if len(a.After) == 0 {
			sentences = append(sentences, c.T("removed.alias-goes", a.Address))
		} else {
			sentences = append(sentences, c.T("removed.alias-stays", a.Address, strings.Join(a.After, ", ")))
		}
	}
	return sentences
}

// fateOfAliases returns what the question before an account's removal says of its aliases, and notes in the form
// that it has said so.
func fateOfAliases(c *call, f form) ([]string, error) {
	plan, allowed, err := c.aliasPlan(f.text("address"))
	if err == nil && !allowed {
		err = errAliasBeyond
	}

	f.Set("aliases", plan.ID)
	return c.describe(plan), err
}

func accountRemoval(c *call, f form) (any, error) {
	_, allowed, err := c.aliasPlan(f.text("address"))
	if err == nil && !allowed {
		err = errAliasBeyond
	}
	return object{"name": f.text("address"), "aliases": f.text("aliases")}, err
}
