package route

import "context"

// Change says that an address reaches other people than before an operation.
type Change struct {
	Address string   `json:"address"`
	Readers []string `json:"readers"` // who reads its mail now, here or elsewhere
	Added   []string `json:"added"`
	Removed []string `json:"removed"`
	// Restricted lists the groups to which the account forwards, and to which not everybody may write.
	Restricted []string `json:"restricted,omitempty"`
	// CutOff lists what no longer gets the account's mail, because its forward keeps no copy.
	CutOff []string `json:"cut_off,omitempty"`
}

type changesKey struct{}

// Collect returns a context whose operations add their changes to a list. They must not run concurrently.
func Collect(ctx context.Context, into *[]Change) context.Context {
	return context.WithValue(ctx, changesKey{}, into)
}

// Collected returns the list that was given to [Collect], or nil.
func Collected(ctx context.Context) *[]Change {
	into, _ := ctx.Value(changesKey{}).(*[]Change)
	return into
}
