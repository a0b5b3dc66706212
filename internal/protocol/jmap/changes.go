package jmap

// ChangesArgs are the arguments of /changes (RFC 8620 section 5.2).
type ChangesArgs struct {
	AccountArgs
	SinceState string `json:"sinceState"`
	MaxChanges *int   `json:"maxChanges"`
}

func (a *ChangesArgs) validate(c *Call) error {
	switch {
	case a.SinceState == "":
		return InvalidArguments("sinceState is missing")
	case a.MaxChanges != nil && *a.MaxChanges <= 0:
		return InvalidArguments("maxChanges must be greater than 0")
	}
	return a.AccountArgs.validate(c)
}

// Limit returns how many ids the response may have. They always fit into one /get call.
func (a *ChangesArgs) Limit() int {
	if a.MaxChanges == nil {
		return MaxObjectsInGet
	}
	return min(*a.MaxChanges, MaxObjectsInGet)
}

// ChangesResponse is the response of /changes.
type ChangesResponse struct {
	AccountID      string   `json:"accountId"`
	OldState       string   `json:"oldState"`
	NewState       string   `json:"newState"`
	HasMoreChanges bool     `json:"hasMoreChanges"`
	Created        []string `json:"created"`
	Updated        []string `json:"updated"`
	Destroyed      []string `json:"destroyed"`
}

// Response returns a response that has no changes yet.
func (a *ChangesArgs) Response(newState string) *ChangesResponse {
	return &ChangesResponse{a.AccountID, a.SinceState, newState, false, []string{}, []string{}, []string{}}
}

// Add lists a changed record by whether it existed in the old state and exists in the new one.
func (r *ChangesResponse) Add(id string, existed, exists bool) {
	switch {
	case existed && exists:
		r.Updated = append(r.Updated, id)
	case exists:
		r.Created = append(r.Created, id)
	case existed:
		r.Destroyed = append(r.Destroyed, id)
	}
}

// Len returns the number of ids.
func (r *ChangesResponse) Len() int { return len(r.Created) + len(r.Updated) + len(r.Destroyed) }
