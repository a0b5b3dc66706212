package sending

import (
	"context"
	"encoding/json"

	"trivet/internal/protocol/jmap"
)

var conditions = map[string]jmap.Condition[record]{
	"identityIds": among(identityID),
	"emailIds":    among(emailID),
	"threadIds":   among(func(r record) string { return r.Thread }),
	"undoStatus":  jmap.Where(func(r record, status string) bool { return r.Status == status }),
	"before":      jmap.Where(func(r record, d jmap.UTCDate) bool { return sendAt(r).Before(d.Time) }),
	"after":       jmap.Where(func(r record, d jmap.UTCDate) bool { return !sendAt(r).Before(d.Time) }),
}

// among returns the condition that a property is in a list of ids.
func among(property func(record) string) jmap.Condition[record] {
	return func(value json.RawMessage) (func(record) bool, error) {
		var ids []string
		err := jmap.Unmarshal(value, &ids)
		set := make(map[string]bool, len(ids))
		for _, id := range ids {
			set[id] = true
		}
		return func(r record) bool { return set[property(r)] }, err
	}
}

var sortKeys = map[string]jmap.SortKey[record]{
	"emailId":  func(r record) (int64, string) { return 0, emailID(r) },
	"threadId": func(r record) (int64, string) { return 0, r.Thread },
	"sendAt":   bySendAt,
	"sentAt":   bySendAt, // as section 7.3 spells it
}

func bySendAt(r record) (int64, string) { return sendAt(r).Unix(), "" }

func (s *Service) search(ctx context.Context, c *jmap.Call, q jmap.Search) ([]string, error) {
	records, err := s.Store.List(ctx, c.Account)
	if err != nil {
		return nil, err
	}
	foreign, err := s.foreignRecords(ctx, c.Account, func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	records = append(records, foreign...)
	return jmap.Select(records, q, conditions, sortKeys, func(r record) string { return idPrefix + r.Trace })
}

// results decodes the arguments of a call, of which q is a part, and searches.
func (s *Service) results(
	ctx context.Context, c *jmap.Call, args any, q *jmap.Search,
) (state string, ids []string, err error) {
	if err := c.Decode(args); err != nil {
		return "", nil, err
	}
	if state, err = s.state(ctx, c.Account); err != nil {
		return "", nil, err
	}
	ids, err = s.search(ctx, c, *q)
	return state, ids, err
}

func (s *Service) query(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.QueryArgs
	state, ids, err := s.results(ctx, c, &args, &args.Search)
	if err != nil {
		return nil, err
	}
	return args.Respond(state, ids)
}

func (s *Service) queryChanges(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.QueryChangesArgs
	state, ids, err := s.results(ctx, c, &args, &args.Search)
	if err != nil {
		return nil, err
	}
	changes, err := s.changesSince(ctx, c, &jmap.ChangesArgs{SinceState: args.SinceQueryState})
	if err != nil {
		return nil, err
	}
	// Results can be newer than their state, so the client may have a created record already.
	// Removing it before it is added is right either way.
	changes.NewState, changes.Updated = state, append(changes.Updated, changes.Created...)
	return args.Respond(changes, ids)
}
