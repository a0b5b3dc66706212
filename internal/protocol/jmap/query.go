package jmap

import (
	"encoding/json"
	"slices"
)

const (
	// MaxQueryLimit is the most ids that /query returns.
	MaxQueryLimit = 10_000
	maxInt        = 1<<53 - 1 // RFC 8620 section 1.3
)

// Search holds the arguments that /query and /queryChanges share.
type Search struct {
	AccountArgs
	Filter         json.RawMessage `json:"filter"`
	Sort           []Comparator    `json:"sort"`
	CalculateTotal bool            `json:"calculateTotal"`
}

func (s *Search) validate(c *Call) error {
	if err := s.AccountArgs.validate(c); err != nil {
		return err
	}
	return validateSort(s.Sort)
}

func (s *Search) total(n int) *int {
	if !s.CalculateTotal {
		return nil
	}
	return &n
}

// Select sorts records as s asks, and returns the ids of those that match its filter.
func Select[R any](
	records []R, s Search, conditions map[string]Condition[R], keys map[string]SortKey[R], id func(R) string,
) (ids []string, _ error) {
	matches, err := Predicate(s.Filter, conditions)
	if err != nil {
		return nil, err
	}
	err = Sort(records, s.Sort, keys)
	for _, r := range records {
		if matches(r) {
			ids = append(ids, id(r))
		}
	}
	return ids, err
}

// QueryArgs are the arguments of /query (RFC 8620 section 5.5).
type QueryArgs struct {
	Search
	Position     int    `json:"position"`
	Anchor       string `json:"anchor"`
	AnchorOffset int    `json:"anchorOffset"`
	Limit        *int   `json:"limit"`
}

func (a *QueryArgs) validate(c *Call) error {
	a.Anchor = c.ID(a.Anchor)
	switch {
	case a.Count() < 0:
		return InvalidArguments("limit must not be negative")
	case max(a.Position, a.AnchorOffset) > maxInt || min(a.Position, a.AnchorOffset) < -maxInt:
		return InvalidArguments("position or anchorOffset is out of range")
	}
	return a.Search.validate(c)
}

// Count returns how many ids the response may have.
func (a *QueryArgs) Count() int {
	if a.Limit == nil {
		return MaxQueryLimit
	}
	return min(*a.Limit, MaxQueryLimit)
}

// QueryResponse is the response of /query.
type QueryResponse struct {
	AccountID           string   `json:"accountId"`
	QueryState          string   `json:"queryState"`
	CanCalculateChanges bool     `json:"canCalculateChanges"`
	Position            int      `json:"position"`
	IDs                 []string `json:"ids"`
	Total               *int     `json:"total,omitempty"`
	Limit               int      `json:"limit,omitempty"`
}

// Page returns the response for ids that the caller has cut from the results. It says that changes
// can be calculated.
func (a *QueryArgs) Page(state string, position int, ids []string, total int) *QueryResponse {
	r := &QueryResponse{a.AccountID, state, true, position, List(ids), a.total(total), 0}
	if a.Limit == nil || *a.Limit > MaxQueryLimit {
		r.Limit = MaxQueryLimit
	}
	return r
}

// Respond cuts the requested window from all results.
func (a *QueryArgs) Respond(state string, ids []string) (*QueryResponse, error) {
	position := a.Position
	if a.Anchor != "" {
		if position = slices.Index(ids, a.Anchor); position < 0 {
			return nil, ErrAnchorNotFound
		}
		position += a.AnchorOffset
	} else if position < 0 {
		position += len(ids)
	}
	position = max(position, 0)
	window := ids[min(position, len(ids)):min(position+a.Count(), len(ids))]
	return a.Page(state, position, window, len(ids)), nil
}

// QueryChangesArgs are the arguments of /queryChanges (RFC 8620 section 5.6).
type QueryChangesArgs struct {
	Search
	SinceQueryState string `json:"sinceQueryState"`
	MaxChanges      *int   `json:"maxChanges"`
	UpToID          string `json:"upToId"`
}

func (a *QueryChangesArgs) validate(c *Call) error {
	switch {
	case a.SinceQueryState == "":
		return InvalidArguments("sinceQueryState is missing")
	case a.MaxChanges != nil && *a.MaxChanges < 0:
		return InvalidArguments("maxChanges must not be negative")
	}
	return a.Search.validate(c)
}

// AddedItem is a record's place in the new results of a query.
type AddedItem struct {
	ID    string `json:"id"`
	Index int    `json:"index"`
}

// QueryChangesResponse is the response of /queryChanges.
type QueryChangesResponse struct {
	AccountID     string      `json:"accountId"`
	OldQueryState string      `json:"oldQueryState"`
	NewQueryState string      `json:"newQueryState"`
	Total         *int        `json:"total,omitempty"`
	Removed       []string    `json:"removed"`
	Added         []AddedItem `json:"added"`
}

// Delta returns the response for changes that the caller has found. added is ordered by index.
func (a *QueryChangesArgs) Delta(
	state string, removed []string, added []AddedItem, total int,
) (*QueryChangesResponse, error) {
	if n := len(removed) + len(added); a.MaxChanges != nil && n > *a.MaxChanges {
		return nil, Errorf("tooManyChanges", "there are %d changes; run the query again", n)
	}
	return &QueryChangesResponse{a.AccountID, a.SinceQueryState, state, a.total(total),
		List(removed), List(added)}, nil
}

// Respond derives the response from all current results and the records that have changed: each of
// these is removed, and added again where it is now.
func (a *QueryChangesArgs) Respond(changes *ChangesResponse, ids []string) (*QueryChangesResponse, error) {
	if changes.HasMoreChanges {
		return nil, ErrCannotCalculate
	}
	changed := map[string]bool{}
	for _, id := range slices.Concat(changes.Created, changes.Updated) {
		changed[id] = true
	}
	var added []AddedItem
	for i, id := range ids {
		if changed[id] {
			added = append(added, AddedItem{id, i})
		}
	}
	return a.Delta(changes.NewState, slices.Concat(changes.Updated, changes.Destroyed), added, len(ids))
}
