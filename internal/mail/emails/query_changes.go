package emails

import (
	"context"
	"maps"
	"slices"

	"trivet/internal/mail/mailindex"
)

func (r *Results) topic() Topic {
	if r.depends >= onKeywords {
		return Emails
	}
	return Threads
}

// State returns a state that changes whenever the results do.
func (r *Results) State() string { return r.view.State(r.topic()) }

// Added is the place of an email among the results.
type Added struct {
	ID    int64
	Index int
}

// Changes returns the edits that turn the results at an earlier state into these: every email whose
// place may have changed is removed, and added where it is now. If upTo is a result and the query
// depends on nothing mutable, additions after it are left out.
func (r *Results) Changes(ctx context.Context, state string, upTo int64) (removed []int64, added []Added, _ error) {
	existed, err := r.displaced(ctx, state)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(existed)) {
		index, found, err := r.Index(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		if existed[id] {
			removed = append(removed, id)
		}
		if found {
			added = append(added, Added{id, index})
		}
	}
	slices.SortFunc(added, func(a, b Added) int { return a.Index - b.Index })
	if r.depends != onNothing || r.query.Collapse {
		return removed, added, nil
	}
	last, found, err := r.Index(ctx, upTo)
	return removed, slices.DeleteFunc(added, func(a Added) bool { return found && a.Index > last }), err
}

// displaced returns the emails whose place may have changed since a state, and whether each existed
// then.
func (r *Results) displaced(ctx context.Context, state string) (map[int64]bool, error) {
	v := r.view
	since, err := v.parseState(state)
	if err != nil {
		return nil, err
	}
	changes, err := v.history(ctx, r.topic(), since)
	if err != nil {
		return nil, err
	}
	presences := v.rewindEmails(changes, v.span.Newest)
	existed, threads := map[int64]bool{}, map[string]bool{}
	for _, c := range slices.DeleteFunc(changes, r.ignores) {
		existed[c.Content], threads[c.Thread] = presences[c.Content].before > 0, true
	}
	if !r.query.Collapse && r.depends != onThread {
		return existed, nil
	}
	for id := range threads {
		others := slices.DeleteFunc(slices.Clone(v.Thread(id)), func(e *Email) bool {
			_, changed := existed[e.ID]
			return changed
		})
		if r.depends != onThread { // of the unchanged emails, only the first can stand for the thread
			if others, err = r.firstMatch(ctx, others); err != nil {
				return nil, err
			}
		}
		for _, e := range others {
			existed[e.ID] = true
		}
	}
	return existed, nil
}

// ignores reports whether a change cannot affect a query within one mailbox.
func (r *Results) ignores(c mailindex.Change) bool {
	mailbox := r.query.Condition.mailbox
	if mailbox == everywhere || mailbox == c.Mailbox || r.depends == onThread {
		return false
	}
	e := r.view.Email(c.Content)
	return e == nil || !e.in(mailbox)
}

// firstMatch returns the matching email that comes first in the query's order, or none.
func (r *Results) firstMatch(ctx context.Context, emails []*Email) ([]*Email, error) {
	var positions []int
	for _, e := range emails {
		if position, found := r.candidates.find(e); found {
			positions = append(positions, position)
		}
	}
	slices.Sort(positions)
	for _, position := range positions {
		e := r.candidates.at(position)
		if matches, err := r.matches(ctx, e); matches || err != nil {
			return []*Email{e}, err
		}
	}
	return nil, nil
}
