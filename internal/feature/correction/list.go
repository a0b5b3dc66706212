package correction

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Named is the cause of a [Listed] rule.
const Named state.Cause = "named"

// Listed is a line of the list of allowed and blocked senders: a rule, or an account's corrections.
type Listed struct {
	Scope   string         `json:"scope"`
	Sender  string         `json:"sender"`
	Action  state.Action   `json:"action"`
	Cause   state.Cause    `json:"cause"`
	Origins []ListedOrigin `json:"origins,omitempty"`
	At      time.Time      `json:"at"`
}

func listedRule(r state.Rule) Listed {
	return Listed{Scope: r.Scope, Sender: r.Sender, Action: r.Action, Cause: Named, At: time.UnixMilli(r.At).UTC()}
}

// CanonicalSender returns an address or a domain as rules store it. It also takes the spellings of a
// domain that other filters use.
func CanonicalSender(written string) (string, error) {
	name := strings.TrimSpace(written)
	if name == state.Strangers {
		return name, nil
	}

	for _, prefix := range []string{"*@", "@", "*."} {
		name = strings.TrimPrefix(name, prefix)
	}

	if _, err := netip.ParseAddr(name); err == nil {
		return "", &storage.Error{Op: "read the sender " + name, Kind: storage.KindInvalid,
			Hint: "give a mail address or a domain; 'trivet ban add' refuses an IP address"}
	}

	canonical := storage.CanonicalDomain
	if strings.Contains(name, "@") {
		canonical = directory.CanonicalRecipient
	}

	name, err := canonical(name)
	if err != nil || strings.ContainsAny(name, "*<> ") {
		return "", &storage.Error{Op: "read the sender " + engine.Quote(written), Kind: storage.KindInvalid,
			Hint: "give an address or a domain, such as news@example.net or example.net"}
	}
	return strings.ToLower(name), nil
}

// findScope returns the canonical form of a scope, and its account if it is one.
func (s Service) findScope(ctx context.Context, scope string) (_ string, account int64, _ error) {
	if scope == state.Server {
		return scope, 0, nil
	}

	if strings.Contains(scope, "@") {
		found, err := s.Store.AccountByAddress(ctx, scope)
		if storage.KindOf(err) == storage.KindNotFound {
			return "", 0, errNoScope(scope)
		}
		return found.Address, found.ID, err
	}

	name := asciiDomain(scope)
	hosted, err := s.isHosted(ctx, name)
	if err == nil && !hosted {
		return "", 0, errNoScope(scope)
	}
	return name, 0, err
}

func errNoScope(scope string) error {
	return &storage.Error{Op: "find the list of " + engine.Quote(scope), Kind: storage.KindNotFound,
		Hint: "a list belongs to an account, a hosted domain, or * for the server"}
}

// Set allows or blocks a sender for a scope. The names of r may be as a user has written them. It refuses to
// block a local sender.
func (s Service) Set(ctx context.Context, r state.Rule) (Listed, error) {
	r, err := s.canonicalRule(ctx, r)
	if err != nil {
		return Listed{}, err
	}
	if err := s.checkEffective(ctx, r); err != nil {
		return Listed{}, err
	}
	return listedRule(r), s.Store.Corrections.SetRule(ctx, r)
}

// SetAgainstForgers is like [Service.Set], and also takes a local sender. The rule then stops the mail from other
// servers that has this sender's address.
func (s Service) SetAgainstForgers(ctx context.Context, r state.Rule) (Listed, error) {
	r, err := s.canonicalRule(ctx, r)
	if err != nil {
		return Listed{}, err
	}
	return listedRule(r), s.Store.Corrections.SetRule(ctx, r)
}

// canonicalRule returns a new rule as it is stored.
func (s Service) canonicalRule(ctx context.Context, r state.Rule) (_ state.Rule, err error) {
	if ruleReasons[r.Action] == "" {
		return r, &storage.Error{Op: "list a sender", Kind: storage.KindInvalid, Hint: "the actions are allow, block and reject"}
	}
	if r.Scope, _, err = s.findScope(ctx, r.Scope); err != nil {
		return r, err
	}

	r.At = s.Now().UnixMilli()
	if r.Sender, err = CanonicalSender(r.Sender); r.Sender == state.Strangers {
		return r, s.checkClosing(r)
	}
	return r, err
}

// checkClosing refuses a rule for [state.Strangers] that would have no effect.
func (s Service) checkClosing(r state.Rule) error {
	const op = "list the sender *"

	switch {
	case r.Action != state.Reject || !strings.Contains(r.Scope, "@"):
		return &storage.Error{Op: op, Kind: storage.KindInvalid,
			Hint: "* stands for all other servers, and only an account can reject it; otherwise give an address or a domain"}
	case s.Store.Level() < state.StrangersLevel:
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Hint: "an older node would ignore it; upgrade all nodes"}
	}
	return nil
}

// ErrLocalSender refuses to block a user of this server, whose mail does not pass the filter.
var ErrLocalSender error = &storage.Error{Op: "block a sender", Kind: storage.KindInvalid,
	Hint: "mail from this server's own users is never blocked; a rule can move it; --forged blocks those who forge the address"}

// checkEffective refuses a new rule against a colleague. An administrator may still block a whole hosted
// domain, which stops those who forge it.
func (s Service) checkEffective(ctx context.Context, r state.Rule) error {
	rules, err := s.Store.Corrections.Rules(ctx, r.Scope)
	if err != nil || r.Action == state.Allow || rules[r.Sender].Action == r.Action {
		return err
	}

	local := false
	if strings.Contains(r.Sender, "@") {
		var to storage.Recipient
		to, err = s.Store.Resolve(ctx, r.Sender)
		local = len(to.Owners) > 0
	} else if personal := strings.Contains(r.Scope, "@"); personal {
		local, err = s.isHosted(ctx, r.Sender)
	}
	if local {
		return ErrLocalSender
	}
	return err
}

func (s Service) isHosted(ctx context.Context, domain string) (bool, error) {
	hosted, err := s.Store.Domains(ctx)
	return slices.ContainsFunc(hosted, func(d storage.Domain) bool { return d.Name == domain }), err
}

// Remove takes a sender off the list of a scope: its lines with a cause, or all if cause is empty.
func (s Service) Remove(ctx context.Context, scope, sender string, cause state.Cause) error {
	scope, account, err := s.findScope(ctx, scope)
	if err != nil {
		return err
	}
	if account == 0 && cause != "" && cause != Named {
		return &storage.Error{Op: "remove " + engine.Quote(sender), Kind: storage.KindNotFound,
			Hint: "only an account's list has other causes than " + string(Named)}
	}

	rules, err := s.Store.Corrections.Rules(ctx, scope)
	if err != nil {
		return err
	}

	name, _ := CanonicalSender(sender) // a correction may have an address that no rule can have
	_, named := rules[name]
	if account != 0 && cause != Named {
		err := s.Undo(ctx, account, sender, cause)
		failed := err != nil && storage.KindOf(err) != storage.KindNotFound
		if failed || cause != "" || err == nil && !named {
			return err
		}
	}
	return s.Store.Corrections.RemoveRule(ctx, scope, cmp.Or(name, sender))
}

// Senders returns the list of a scope, with an account's corrections after its rules. Without a scope it
// returns the rules of all.
func (s Service) Senders(ctx context.Context, scope string) (_ []Listed, err error) {
	var account int64
	if scope != "" {
		scope, account, err = s.findScope(ctx, scope)
		if err != nil {
			return nil, err
		}
	}

	rules, err := s.Store.Corrections.ListRules(ctx, scope)
	all := []Listed{}
	for _, r := range rules {
		all = append(all, listedRule(r))
	}
	if err != nil || account == 0 {
		return all, err
	}

	entries, err := s.List(ctx, account)
	for _, e := range entries {
		action := state.Allow
		if e.Cause == state.Junk {
			action = state.Block
		}
		all = append(all, Listed{scope, e.Sender, action, e.Cause, e.Origins, e.At})
	}
	return all, err
}
