package sender

// Observer receives blocklist results and decisions about senders, for metrics. Its methods run on
// the checks' goroutines and must not block. Dry runs are not reported.
type Observer interface {
	// ListAnswered is called for each answer of a list.
	ListAnswered(zone string, outcome ListOutcome)
	// SenderMet is called for each greylisting or challenge decision.
	SenderMet(outcome SenderOutcome)
}

// ListOutcome is the result of a blocklist lookup.
type ListOutcome string

// Results of a blocklist lookup.
const (
	Listed      ListOutcome = "listed"
	NotListed   ListOutcome = "absent"
	ListRefuses ListOutcome = "refused" // not a valid listing: the list refuses this resolver or is defunct
	ListFails   ListOutcome = "failed"  // no answer, or none in time
)

// SenderOutcome is a greylisting or challenge decision.
type SenderOutcome string

// Decisions about senders.
const (
	Greylisted SenderOutcome = "greylisted" // deferred at the first contact
	Returned   SenderOutcome = "returned"   // retried after greylisting, and passed
	Asked      SenderOutcome = "asked"      // challenged
)

// silent is an Observer that does nothing.
type silent struct{}

func (silent) ListAnswered(string, ListOutcome) {}
func (silent) SenderMet(SenderOutcome)          {}

// orSilent returns o, or a silent Observer if o is nil.
func orSilent(o Observer) Observer {
	if o == nil {
		return silent{}
	}
	return o
}
