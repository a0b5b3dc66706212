package jmap

// CopyArgs are the arguments of /copy (RFC 8620 section 5.4).
type CopyArgs struct {
	AccountArgs
	FromAccountID        string            `json:"fromAccountId"`
	IfFromInState        *string           `json:"ifFromInState"`
	IfInState            *string           `json:"ifInState"`
	Create               map[string]Object `json:"create"`
	DestroyOriginal      bool              `json:"onSuccessDestroyOriginal"`
	DestroyFromIfInState *string           `json:"destroyFromIfInState"`

	From int64 `json:"-"` // the account that FromAccountID names
}

// SetArgs returns the creations as the arguments of /set.
func (a *CopyArgs) SetArgs() *SetArgs {
	return &SetArgs{AccountArgs: a.AccountArgs, IfInState: a.IfInState, Create: a.Create}
}

func (a *CopyArgs) validate(c *Call) (err error) {
	switch a.From, err = c.FromAccount(a.FromAccountID); {
	case err != nil:
		return err
	case a.FromAccountID == a.AccountID:
		return InvalidArguments("accountId must differ from fromAccountId")
	case a.Create == nil:
		return InvalidArguments("create is missing")
	}
	return a.SetArgs().validate(c)
}

// Respond returns the response for finished creations. If the client wants that, it has the method
// set destroy the originals, which it finds by the "id" of each object in Create.
func (a *CopyArgs) Respond(c *Call, r *SetResponse, set string) (Record, error) {
	response := r.Creations()
	response["fromAccountId"] = a.FromAccountID
	if !a.DestroyOriginal {
		return response, nil
	}
	var originals []any
	for _, name := range SortedKeys(r.Created) {
		originals = append(originals, a.Create[name]["id"])
	}
	return response, c.Then(set,
		Record{"accountId": a.FromAccountID, "ifInState": a.DestroyFromIfInState, "destroy": originals})
}
