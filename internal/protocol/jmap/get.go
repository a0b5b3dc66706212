package jmap

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
)

// maxProperties limits the properties of one /get call.
const maxProperties = 256

// ErrTooManyToGet refuses a /get call for more than maxObjectsInGet records.
var ErrTooManyToGet = Errorf("requestTooLarge",
	"more than %d records; ask for them by id, in several calls", MaxObjectsInGet)

// GetArgs are the arguments of /get (RFC 8620 section 5.1). After [Call.Decode] both lists are free
// of duplicates, and creation ids are resolved.
type GetArgs struct {
	AccountArgs
	IDs        []string `json:"ids"`        // nil: all
	Properties []string `json:"properties"` // nil: the default
}

func (a *GetArgs) validate(c *Call) error {
	if err := a.AccountArgs.validate(c); err != nil {
		return err
	}
	return a.Normalize(c)
}

// Normalize is the part of [Call.Decode] that needs no account.
func (a *GetArgs) Normalize(c *Call) error {
	switch {
	case len(a.IDs) > MaxObjectsInGet:
		return ErrTooManyToGet
	case len(a.Properties) > maxProperties:
		return Errorf("requestTooLarge", "more than %d properties; ask for fewer", maxProperties)
	}
	for i, id := range a.IDs {
		a.IDs[i] = c.ID(id)
	}
	a.IDs, a.Properties = distinct(a.IDs), distinct(a.Properties)
	return nil
}

// Allow fails if a requested property is neither the id nor among the known ones.
func (a *GetArgs) Allow(known ...string) error {
	for _, name := range a.Properties {
		if name != "id" && !slices.Contains(known, name) {
			return InvalidArguments("there is no property %.100q", name)
		}
	}
	return nil
}

// Wants reports whether the client asks for a property, or for all.
func (a *GetArgs) Wants(name string) bool {
	return a.Properties == nil || name == "id" || slices.Contains(a.Properties, name)
}

// GetResponse is the response of /get.
type GetResponse struct {
	AccountID, State string          // omitted if empty
	List             jsonstream.List // of Record
	NotFound         func() []string // called after List
}

func (r *GetResponse) members(add func(string, any) error) (err error) {
	if r.AccountID != "" {
		err = add("accountId", r.AccountID)
	}
	if r.State != "" {
		err = cmp.Or(err, add("state", r.State))
	}
	err = cmp.Or(err, add("list", r.List))
	return cmp.Or(err, add("notFound", r.NotFound()))
}

// Stream returns a response whose records are read while it is written. read passes on those of the
// requested records that exist, which lose their unwanted properties. The memory that it reserves
// for a record is freed once the record is written. The state must not be newer than the records.
func (a *GetArgs) Stream(ctx context.Context, state string, read func(add func(Record) error) error) *GetResponse {
	found := map[any]bool{}
	list := func(add func(any) error) error {
		free := memory.Scope(ctx)
		return read(func(record Record) error {
			defer free()
			found[record["id"]] = true
			maps.DeleteFunc(record, func(name string, _ any) bool { return !a.Wants(name) })
			return add(record)
		})
	}
	return &GetResponse{a.AccountID, state, list, func() []string {
		return slices.DeleteFunc(List(slices.Clone(a.IDs)), func(id string) bool { return found[id] })
	}}
}

// Respond is [GetArgs.Stream] for records in memory. It picks the requested ones by their "id", a
// string, in the order of the request.
func (a *GetArgs) Respond(state string, records []Record) (*GetResponse, error) {
	if a.IDs != nil {
		records = a.pick(records)
	}
	if len(records) > MaxObjectsInGet {
		return nil, ErrTooManyToGet
	}
	return a.Stream(context.Background(), state, func(add func(Record) error) error {
		return jsonstream.ListOf(records)(func(record any) error { return add(record.(Record)) })
	}), nil
}

func (a *GetArgs) pick(records []Record) (picked []Record) {
	byID := make(map[any]Record, len(records))
	for _, record := range records {
		byID[record["id"]] = record
	}
	for _, id := range a.IDs {
		if record := byID[id]; record != nil {
			picked = append(picked, record)
		}
	}
	return picked
}
