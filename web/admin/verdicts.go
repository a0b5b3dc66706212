package admin

import (
	"slices"

	"trivet/internal/mail/held"
	"trivet/web"
)

// verdictActions are the forms for allowed and blocked senders, and for held mail.
var verdictActions = map[string]action{
	"sender-allow":  {op: "spam.sender.allow", subject: by("scope"), scoped: true, input: texts("scope", "sender")},
	"sender-block":  {op: "spam.sender.block", subject: by("scope"), scoped: true, input: texts("scope", "sender")},
	"sender-reject": {op: "spam.sender.reject", subject: by("scope"), scoped: true, input: texts("scope", "sender")},
	"sender-unlist": {op: "spam.sender.remove", sure: "admin.sure", asksOf: "sender", subject: by("scope"), scoped: true, input: texts("scope", "sender", "cause")},
	"held-release":  {op: "spam.held.release", narrowed: true, input: heldIDs},
	"held-remove":   {op: "spam.held.remove", narrowed: true, input: heldIDs, sure: "admin.sure-held"},
}

func heldIDs(c *call, f form) (any, error) {
	return c.narrowed(object{"ids": []string{f.text("id")}}), nil
}

// listedSender is a sender that somebody has allowed or blocked by name.
type listedSender struct{ Scope, Sender, Action, Cause string }

func loadListedSenders(c *call) (any, error) {
	var all []listedSender
	err := c.ask("spam.sender.list", object{}, &all)
	return slices.DeleteFunc(all, func(l listedSender) bool { return !c.scope.has(l.Scope) }), err
}

func loadHeld(c *call) (any, error) {
	var all []held.Copy
	in := object{"text": c.query("q"), "limit": web.ListDepth(c.req.URL.Query(), "held")}
	err := c.ask("spam.held.list", c.narrowed(in), &all)
	return all, err
}
