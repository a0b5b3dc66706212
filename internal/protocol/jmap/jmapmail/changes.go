package jmapmail

import (
	"context"
	"slices"

	"trivet/internal/mail/emails"
	"trivet/internal/protocol/jmap"
)

func changesResponse(args *jmap.ChangesArgs, changes emails.Changes) *jmap.ChangesResponse {
	r := args.Response(changes.State)
	r.HasMoreChanges = changes.More
	for _, o := range changes.Objects {
		r.Add(o.ID, o.Existed, o.Exists)
	}
	return r
}

func changesOf(of emails.Topic) func(context.Context, call, *jmap.ChangesArgs) (any, error) {
	return func(ctx context.Context, c call, args *jmap.ChangesArgs) (any, error) {
		changes, err := c.view.Changes(ctx, of, args.SinceState, args.Limit())
		return changesResponse(args, changes), err
	}
}

func mailboxChanges(ctx context.Context, c call, args *jmap.ChangesArgs) (any, error) {
	changes, err := c.view.Changes(ctx, emails.Mailboxes, args.SinceState, args.Limit())
	r := struct {
		*jmap.ChangesResponse
		UpdatedProperties []string `json:"updatedProperties"`
	}{ChangesResponse: changesResponse(args, changes)}
	if r.Len() > 0 && !slices.ContainsFunc(changes.Objects, func(o emails.Changed) bool { return !o.CountsOnly }) {
		r.UpdatedProperties = []string{"totalEmails", "unreadEmails", "totalThreads", "unreadThreads"}
	}
	return r, err
}
