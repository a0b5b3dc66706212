package jmapmail

import (
	"context"
	"math"
	"slices"
	"strings"

	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/storage/message"
)

// treeArgs are the further arguments of Mailbox/query. The RFC does not repeat them in
// /queryChanges, so the query's state records them.
type treeArgs struct {
	SortAsTree   bool `json:"sortAsTree"`
	FilterAsTree bool `json:"filterAsTree"`
}

var treePrefixes = map[treeArgs]string{{false, false}: "q", {true, false}: "s", {false, true}: "f", {true, true}: "t"}

var mailboxSortKeys = map[string]jmap.SortKey[*emails.Mailbox]{
	"sortOrder": func(b *emails.Mailbox) (int64, string) { return int64(b.SortOrder), "" },
	"name":      func(b *emails.Mailbox) (int64, string) { return 0, nameOf(b) },
}

func (c call) findMailboxes(s jmap.Search, tree treeArgs) ([]string, error) {
	matches, err := jmap.Predicate(s.Filter, map[string]jmap.Condition[*emails.Mailbox]{
		"parentId":     jmap.Where(func(b *emails.Mailbox, id string) bool { return parentOf(b) == c.ID(id) }),
		"role":         jmap.Where(func(b *emails.Mailbox, role string) bool { return roleOf(b) == role }),
		"hasAnyRole":   jmap.Where(func(b *emails.Mailbox, has bool) bool { return (roleOf(b) != "") == has }),
		"isSubscribed": jmap.Where(func(b *emails.Mailbox, is bool) bool { return b.Subscribed == is }),
		"name": jmap.Where(func(b *emails.Mailbox, text string) bool {
			text = strings.Trim(text, "*") // no name has one
			return len(text) <= maxSearchText && strings.Contains(message.Fold(b.Name), message.Fold(text))
		}),
	})
	if err != nil {
		return nil, err
	}
	all, excluded := slices.Clone(c.view.Mailboxes), map[int64]bool{}
	for _, b := range all {
		excluded[b.ID] = !matches(b) || tree.FilterAsTree && excluded[b.Parent]
	}
	if err := jmap.Sort(all, s.Sort, mailboxSortKeys); err != nil {
		return nil, err
	}
	if tree.SortAsTree {
		all = depthFirst(all)
	}
	return mailboxIDs(slices.DeleteFunc(all, func(b *emails.Mailbox) bool { return excluded[b.ID] })), nil
}

// depthFirst puts each mailbox before its descendants, and keeps the order of siblings.
func depthFirst(all []*emails.Mailbox) (ordered []*emails.Mailbox) {
	children := map[int64][]*emails.Mailbox{}
	for _, b := range all {
		children[b.Parent] = append(children[b.Parent], b)
	}
	var visit func(parent int64)
	visit = func(parent int64) {
		for _, b := range children[parent] {
			ordered = append(ordered, b)
			visit(b.ID)
		}
	}
	visit(0)
	return ordered
}

type mailboxQueryArgs struct {
	jmap.QueryArgs
	treeArgs
}

func queryMailboxes(_ context.Context, c call, args *mailboxQueryArgs) (any, error) {
	ids, err := c.findMailboxes(args.Search, args.treeArgs)
	if err != nil {
		return nil, err
	}
	return args.Respond(treePrefixes[args.treeArgs]+c.view.State(emails.Mailboxes), ids)
}

type mailboxQueryChangesArgs struct {
	jmap.QueryChangesArgs
	treeArgs // some clients repeat them
}

func mailboxQueryChanges(ctx context.Context, c call, args *mailboxQueryChangesArgs) (any, error) {
	for tree, prefix := range treePrefixes {
		since, ok := strings.CutPrefix(args.SinceQueryState, prefix)
		if !ok {
			continue
		}
		ids, err := c.findMailboxes(args.Search, tree)
		if err != nil {
			return nil, err
		}
		changes, err := c.view.Changes(ctx, emails.Mailboxes, since, math.MaxInt)
		if err != nil {
			return nil, err
		}
		changes.State, changes.Objects = prefix+changes.State, c.displaced(changes.Objects)
		return args.Respond(changesResponse(&jmap.ChangesArgs{}, changes), ids)
	}
	return nil, jmap.ErrCannotCalculate
}

// displaced returns the mailboxes of which more than counts have changed, and their descendants.
func (c call) displaced(changed []emails.Changed) (all []emails.Changed) {
	listed := map[int64]bool{}
	for _, o := range changed {
		if !o.CountsOnly {
			all, listed[objectid.ParseMailbox(o.ID)] = append(all, o), true
		}
	}
	for _, b := range c.view.Mailboxes {
		if listed[b.Parent] && !listed[b.ID] {
			listed[b.ID] = true
			all = append(all, emails.Changed{ID: objectid.Mailbox(b.ID), Existed: true, Exists: true})
		}
	}
	return all
}
