package spam

import (
	"slices"
	"strings"
)

// These reasons decide the action, whatever the score.
const (
	// A [Personal] check gives one of these if somebody has allowed or blocked the sender.
	ReasonAllowed  = "sender.allowed"
	ReasonBlocked  = "sender.blocked"
	ReasonRejected = "sender.rejected"

	reasonVirus = "virus"
)

// demands holds the reasons by which rspamd asks for an action.
var demands = map[string]Action{"rspamd.junk": Junk, "rspamd.defer": Defer, "rspamd.reject": Reject}

// correctionMargin is the least distance, in points, of a corrected score from neutral or from the
// Junk threshold.
const correctionMargin = 1

// decide lets decisions overrule the score of a settled verdict. Each step overrules the earlier ones:
// rspamd, allowed and blocked senders, the author's DMARC policy, and a virus.
func (v *Verdict) decide(p Policy, personal []Reason, quarantined bool) {
	for _, r := range v.shared {
		v.Action = max(v.Action, p.limitDemand(demands[r.Name]))
	}

	for _, r := range personal {
		v.applySenderList(r)
	}

	if quarantined {
		v.Action = max(v.Action, Junk)
	}

	if v.Infected() {
		v.Action = max(v.Action, Junk)
		if p.Reject < 1 {
			v.Action = Reject
		}
	}

	demanded := slices.ContainsFunc(v.shared, func(r Reason) bool { return demands[r.Name] != Accept })
	v.condemned = quarantined || v.Infected() || demanded && v.Action != Accept
}

// limitDemand returns as much of a demanded action as the policy permits. A threshold above the default says
// that only the score may lead to its action.
func (p Policy) limitDemand(demand Action) Action {
	if demand == Reject && p.Reject > DefaultPolicy().Reject {
		demand = Junk
	}
	if demand == Junk && p.Junk > DefaultPolicy().Junk {
		demand = Accept
	}
	return demand
}

// applySenderList follows a reason that allows or blocks the sender, which gets the points that this takes.
func (v *Verdict) applySenderList(r Reason) {
	switch {
	case r.Name == ReasonAllowed && !slices.ContainsFunc(v.Reasons, isMalware):
		v.Action = Accept
		v.moveTo(min(v.Points, -correctionMargin), r)
		return
	case r.Name == ReasonRejected:
		v.Action = Reject
		v.Reply = "The recipient does not accept mail from this sender"
	case r.Name == ReasonBlocked:
		v.Action = max(v.Action, Junk)
	default:
		return
	}

	v.moveTo(max(v.Points, Points(v.Threshold)+correctionMargin), r)
}

// Infected reports whether the scanner has found a virus.
func (v Verdict) Infected() bool { return hasReason(v.Reasons, reasonVirus) }

func hasReason(reasons []Reason, name string) bool {
	return slices.ContainsFunc(reasons, func(r Reason) bool { return r.Name == name })
}

// isMalware reports whether r is a virus or a disguised program, which a wanted sender's stolen
// account may send.
func isMalware(r Reason) bool {
	kind, attached := strings.CutPrefix(r.Name, "attachment.")
	return r.Name == reasonVirus || attached && (kind == "disguised" || kind == "double-extension")
}

// moveTo sets the score, and attributes the difference to r.
func (v *Verdict) moveTo(points float64, r Reason) {
	r = r.clean()
	r.Points += points - v.Points
	others := slices.DeleteFunc(v.Reasons, func(other Reason) bool { return other.Name == r.Name })
	v.Reasons = strongestReasons(append(others[:min(len(others), MaxReasons-1)], r))
	v.Points = points
	v.Probability = Probability(points)
}
