package jmap

import (
	"errors"
	"slices"
	"strings"

	"trivet/internal/base/memory"
)

// SetArgs are the arguments of /set (RFC 8620 section 5.3).
type SetArgs struct {
	AccountArgs
	IfInState *string           `json:"ifInState"`
	Create    map[string]Object `json:"create"`
	Update    map[string]Object `json:"update"`
	Destroy   []string          `json:"destroy"`
}

func (a *SetArgs) validate(c *Call) error {
	if err := a.AccountArgs.validate(c); err != nil {
		return err
	}
	if err := c.Writable(); err != nil {
		return err
	}
	return a.Normalize()
}

// Normalize is the part of [Call.Decode] that needs no account.
func (a *SetArgs) Normalize() error {
	if len(a.Create)+len(a.Update)+len(a.Destroy) > MaxObjectsInSet {
		return Errorf("requestTooLarge", "more than %d records; use several calls", MaxObjectsInSet)
	}
	for _, objects := range []map[string]Object{a.Create, a.Update} {
		for id, object := range objects {
			if object == nil {
				return InvalidArguments("the value for %.100q must be an object", id)
			}
		}
	}
	a.Destroy = distinct(a.Destroy)
	return nil
}

// Setter changes the records of one type. Each of its functions is atomic. Create returns the "id",
// and both Create and Update the properties that the client cannot know.
type Setter struct {
	State   func() (string, error)
	Create  func(Object) (Record, error)
	Update  func(id string, patch Object) (Record, error)
	Destroy func(id string) error
	// References, if set, returns the ids that a new record refers to. Those that name records of the
	// same call are created first.
	References func(Object) []string
}

// Set runs a /set call record by record. Methods that write batches use [Call.BeginSet] instead.
func (c *Call) Set(args *SetArgs, s Setter) (*SetResponse, error) {
	state, err := s.State()
	if err != nil {
		return nil, err
	}
	r, err := c.BeginSet(args.IfInState, state)
	if err != nil {
		return nil, err
	}
	r.CreateEach(CreationOrder(args.Create, s.References), func(name string) (Record, error) {
		return s.Create(args.Create[name])
	})
	r.UpdateEach(args.Update, s.Update)
	r.DestroyEach(args.Destroy, s.Destroy)
	return r.Finish(s.State())
}

// CreateEach runs and records creations, for as long as the call may go on.
func (r *SetResponse) CreateEach(creationIDs []string, create func(creationID string) (Record, error)) {
	r.each(creationIDs, func(name string) {
		record, err := create(name)
		r.Create(name, record, err)
	})
}

// UpdateEach is like CreateEach for updates.
func (r *SetResponse) UpdateEach(patches map[string]Object, update func(string, Object) (Record, error)) {
	r.each(SortedKeys(patches), func(id string) {
		record, err := update(r.call.ID(id), patches[id])
		r.Update(r.call.ID(id), record, err)
	})
}

// DestroyEach is like CreateEach for deletions.
func (r *SetResponse) DestroyEach(ids []string, destroy func(string) error) {
	r.each(ids, func(id string) { r.Destroy(r.call.ID(id), destroy(r.call.ID(id))) })
}

func (r *SetResponse) each(ids []string, change func(string)) {
	free := memory.Scope(r.call.ctx)
	for i := 0; i < len(ids) && r.abort == nil; i++ {
		change(ids[i])
		free()
	}
}

// CreationOrder returns the creation ids, each after those that its record refers to. references
// may be nil.
func CreationOrder(create map[string]Object, references func(Object) []string) (order []string) {
	visited := map[string]bool{}
	var visit func(string)
	visit = func(name string) {
		if create[name] == nil || visited[name] {
			return
		}
		visited[name] = true
		if references != nil {
			for _, id := range references(create[name]) {
				if other, refers := strings.CutPrefix(id, "#"); refers {
					visit(other)
				}
			}
		}
		order = append(order, name)
	}
	for _, name := range SortedKeys(create) {
		visit(name)
	}
	return order
}

// SetResponse is the response of /set. Its methods Create, Update and Destroy each record one
// outcome, and report whether the call may go on; if not, [SetResponse.Finish] returns why.
type SetResponse struct {
	AccountID string `json:"accountId"`
	// OldState should be set to nil if others have written during the call. A client that is in
	// OldState may go to NewState without asking for changes.
	OldState     *string           `json:"oldState"`
	NewState     string            `json:"newState"`
	Created      map[string]Record `json:"created"`
	Updated      map[string]Record `json:"updated"`
	Destroyed    []string          `json:"destroyed"`
	NotCreated   map[string]*Error `json:"notCreated"`
	NotUpdated   map[string]*Error `json:"notUpdated"`
	NotDestroyed map[string]*Error `json:"notDestroyed"`

	call  *Call
	abort error
}

// BeginSet compares ifInState with the current state, and returns an empty response.
func (c *Call) BeginSet(ifInState *string, state string) (*SetResponse, error) {
	if ifInState != nil && *ifInState != state {
		return nil, ErrStateMismatch
	}
	return &SetResponse{AccountID: AccountID(c.Account), OldState: &state, call: c}, nil
}

// Create records the outcome of a creation, and remembers the record's "id".
func (r *SetResponse) Create(creationID string, record Record, err error) bool {
	if err != nil {
		return r.fail(&r.NotCreated, creationID, err)
	}
	r.call.Remember(creationID, record["id"].(string))
	put(&r.Created, creationID, record)
	return true
}

// Update records the outcome of an update.
func (r *SetResponse) Update(id string, changed Record, err error) bool {
	if err != nil {
		return r.fail(&r.NotUpdated, id, err)
	}
	if len(changed) == 0 {
		changed = nil
	}
	put(&r.Updated, id, changed)
	return true
}

// Destroy records the outcome of a deletion.
func (r *SetResponse) Destroy(id string, err error) bool {
	if err != nil {
		return r.fail(&r.NotDestroyed, id, err)
	}
	r.Destroyed = append(r.Destroyed, id)
	return true
}

// Changed reports whether any record was changed.
func (r *SetResponse) Changed() bool { return len(r.Created)+len(r.Updated)+len(r.Destroyed) > 0 }

// Failed reports whether any change was rejected.
func (r *SetResponse) Failed() bool {
	return len(r.NotCreated)+len(r.NotUpdated)+len(r.NotDestroyed) > 0
}

// fail records a SetError. An unknown outcome ends the call, and so does an error of the whole call
// while nothing has changed.
func (r *SetResponse) fail(into *map[string]*Error, id string, err error) bool {
	e := r.call.SetError(err)
	whole := slices.Contains([]string{"stateMismatch", "serverUnavailable"}, e.Type)
	if e.Type == "serverPartialFail" || whole && !r.Changed() {
		r.abort = e
	}
	put(into, id, e)
	return r.abort == nil
}

// Finish completes the response with the result of reading the new state.
func (r *SetResponse) Finish(newState string, err error) (*SetResponse, error) {
	if err = errors.Join(r.abort, err); err != nil && r.Changed() {
		return nil, Errorf("serverPartialFail", "some changes were made; fetch the changes to see which")
	} else if err != nil {
		return nil, err
	}
	r.NewState = newState
	return r, nil
}

// Creations returns the response in the form of /import, which has no updates and deletions.
func (r *SetResponse) Creations() Record {
	return Record{"accountId": r.AccountID, "oldState": r.OldState, "newState": r.NewState,
		"created": r.Created, "notCreated": r.NotCreated}
}

func put[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}
