package directory

import (
	"sync"

	"trivet/storage/engine"
)

// RightsChanged is the topic of rights that have no topic of their own part, such as folder shares.
const RightsChanged engine.Topic = "rights"

const revoked engine.Topic = "revocations"

// AllAccounts stands for every account in [Revoke] and [Revocations.Take].
const AllAccounts = 0

// revocation is the note that [Revoke] leaves.
type revocation int64

// Revoke makes every node check the open connections of an account once the command is committed.
// Each command that can invalidate a credential calls it. It does not change the state.
func Revoke(t *engine.Tx, account int64) {
	t.Note(revocation(account))
	t.Changes(revoked)
}

// Revocations tells one reader on this node which open connections need to be checked again.
type Revocations struct {
	rights, changes *engine.Generation

	mu      sync.Mutex
	pending map[int64]uint64 // by account: changes.Load() at the commit
}

// NewRevocations follows [Revoke] and the topics that rights depend on. It must be the last part to
// be registered: generations advance in that order, so the others' memos are current by then.
func NewRevocations(e *engine.Engine, rights ...engine.Topic) *Revocations {
	rights = append(rights, Changed, RightsChanged)
	r := &Revocations{pending: map[int64]uint64{}}
	r.rights = e.Follow(rights...)
	r.changes = e.Follow(append(rights, revoked)...)
	e.Register(engine.Part{Cache: revocationCache{r}, Triggers: []engine.Trigger{
		engine.On(func(t *engine.Tx, a AccountRemoved) error { Revoke(t, a.ID); return nil }),
		engine.On(func(t *engine.Tx, _ Renamed) error { Revoke(t, AllAccounts); return nil }),
	}})
	return r
}

// Changed receives when Take or Rights may have something new.
func (r *Revocations) Changed() <-chan struct{} { return r.changes.Changed() }

// Rights returns a number that grows whenever a grant, a share, a group or a rule may have changed.
func (r *Revocations) Rights() uint64 { return r.rights.Load() }

// Take returns the accounts that were passed to [Revoke] since the last call.
func (r *Revocations) Take() (accounts []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for account, asOf := range r.pending {
		if asOf < r.changes.Load() { // otherwise a memo may still hold the revoked credential
			accounts = append(accounts, account)
			delete(r.pending, account)
		}
	}
	return accounts
}

// revocationCache receives the notes of committed commands.
type revocationCache struct{ *Revocations }

func (r revocationCache) Follow(notes []any) {
	for _, note := range notes {
		if account, is := note.(revocation); is {
			r.mu.Lock()
			r.pending[int64(account)] = r.changes.Load()
			r.mu.Unlock()
		}
	}
}

func (r revocationCache) Clear() { r.Follow([]any{revocation(AllAccounts)}) }
