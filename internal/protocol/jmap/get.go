package jmap

import "slices"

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
	AccountID string   `json:"accountId,omitempty"`
	State     string   `json:"state,omitempty"`
	List      []Record `json:"list"`
	NotFound  []string `json:"notFound"`
}

// Respond picks the requested records by their "id", a string, in the order of the request. It
// deletes their other properties. The state must not be newer than the records.
func (a *GetArgs) Respond(state string, records []Record) (*GetResponse, error) {
	r := &GetResponse{a.AccountID, state, List(records), []string{}}
	if a.IDs != nil {
		byID := make(map[any]Record, len(records))
		for _, record := range records {
			byID[record["id"]] = record
		}
		r.List = make([]Record, 0, len(a.IDs))
		for _, id := range a.IDs {
			if record := byID[id]; record != nil {
				r.List = append(r.List, record)
			} else {
				r.NotFound = append(r.NotFound, id)
			}
		}
	}
	if len(r.List) > MaxObjectsInGet {
		return nil, ErrTooManyToGet
	}
	for _, record := range r.List {
		for name := range record {
			if !a.Wants(name) {
				delete(record, name)
			}
		}
	}
	return r, nil
}
