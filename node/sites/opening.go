package sites

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"trivet/hosting/rules"
	"trivet/internal/base/opening"
	"trivet/internal/base/partial"
	"trivet/node/control"
	"trivet/storage"
)

// keepsClosed reads a request's keep_closed, which is true unless it is given.
func keepsClosed(given *bool) bool { return given == nil || *given }

// decide reports whether what a change would open stays closed. Its only error is the question of a page.
func decide(ctx context.Context, keep bool, opens []opening.Item) (bool, error) {
	if !keep || len(opens) == 0 {
		return false, nil
	}

	err := opening.Ask(ctx, opens)
	return err == nil, err
}

// openings returns those notes of the hosting server that say how an environment opens.
func openings(site *storage.Site, environment string, notes []string) (all []opening.Item) {
	for _, note := range notes {
		if how, wider := strings.CutPrefix(note, opening.Wider); wider {
			all = append(all, opening.Item{Kind: opening.Site, Name: site.Name, Of: environment, How: how})
		}
	}
	return all
}

// opensOf returns what a change of settings opens besides what it names. --public and --allow name who gets in.
func (s *Service) opensOf(ctx context.Context, site *storage.Site, change storage.SiteChange) (all []opening.Item) {
	if partial.Omits(ctx, "rules") && !partial.Omits(ctx, "allow") {
		return nil
	}

	change.Public = nil
	for _, e := range site.Environments {
		all = append(all, openings(site, e.Name, s.Server.CheckChange(ctx, e.Name, change))...)
	}
	return all
}

// decideChange reports whether what a change opens stays closed. It then adds the dropped restrictions to the change.
func (s *Service) decideChange(
	ctx context.Context, site *storage.Site, change *storage.SiteChange, keep bool, opens []opening.Item,
) (bool, error) {
	keep, err := decide(ctx, keep, opens)
	if !keep && err == nil {
		return false, nil
	}

	closed := *change
	if change.Rules != nil {
		closed.Rules = new(withRestrictionsOf(site.Rules, *change.Rules))
	}

	left := s.opensOf(ctx, site, closed)
	if question, asks := errors.AsType[*opening.Question](err); asks {
		question.Inseparable = len(left) > 0
		return false, question
	}
	if len(left) > 0 {
		return false, errWouldOpen("change "+site.Name, left)
	}

	*change = closed
	return true, nil
}

func errWouldOpen(op string, items []opening.Item) error {
	return control.Invalid(op, "nothing was changed, because this would open %s; restrict that first, "+
		"or open it with --keep-closed=false (in the API, keep_closed=false)", opening.Describe(items))
}

// withRestrictionsOf appends to new rules the restrictions of the old ones that they drop or relax. All matching
// rules apply, so that admits nobody new. If it cannot, it returns the new rules as they are.
func withRestrictionsOf(old, text string) string {
	was, wasErr := rules.Parse([]byte(old))
	next, err := rules.Parse([]byte(text))
	if cmp.Or(wasErr, err) != nil {
		return text
	}

	var kept []map[string]any
	for _, r := range was.Rules {
		values := map[string]any{"deny": r.Deny, "allow": r.Allow, "networks": r.Networks,
			"deny-networks": r.DenyNetworks, "deny-agents": r.DenyAgents}

		rule := map[string]any{}
		for _, key := range r.RelaxedIn(next) {
			rule[key] = values[key]
		}
		if len(rule) > 0 {
			rule["path"] = cmp.Or(r.Path, "/*")
			if r.Except != nil {
				rule["except"] = r.Except
			}
			kept = append(kept, rule)
		}
	}
	if len(kept) == 0 {
		return text
	}

	more, marshalErr := toml.Marshal(map[string]any{"rule": kept})
	whole := strings.TrimSpace(text+"\n\n# Kept from the earlier rules.\n"+string(more)) + "\n"
	if _, err := rules.Parse([]byte(whole)); cmp.Or(marshalErr, err) != nil {
		return text
	}
	return whole
}

// decideSwitch fails if a switch must not open what its notes name. A deployment cannot be switched to in part.
func decideSwitch(ctx context.Context, to Switch, notes []string) error {
	opens := openings(to.Site, to.Environment.Name, notes)
	keep, err := decide(ctx, !to.opens, opens)
	if question, asks := errors.AsType[*opening.Question](err); asks { // an upload is not sent again
		question.Inseparable, question.Path = true, "/sites/"+url.PathEscape(to.Site.Name)+"/overview"
		question.Form = url.Values{"do": {"rollback"}, "on": {to.Environment.Name}, "to": {strconv.Itoa(to.Deployment.Number)}}
	}
	if keep {
		return errWouldOpen("switch "+to.Environment.Name, opens)
	}
	return err
}
