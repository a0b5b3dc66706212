package spam

import (
	"slices"
	"strings"
)

// A [Personal] check gives one of these reasons if the recipient has corrected the filter about the
// sender. They decide the action, and get the points that this takes.
const (
	ReasonAllowed = "sender.allowed"
	ReasonBlocked = "sender.blocked"
)

// correctionMargin is the least distance, in points, of a corrected score from neutral or from the
// Junk threshold.
const correctionMargin = 1

// obey makes a settled verdict follow a correction among the personal reasons. A correction never
// refuses a message, and never admits a virus.
func (v *Verdict) obey(p Policy, personal []Reason) {
	for _, r := range personal {
		switch {
		case r.Name == ReasonAllowed && !slices.ContainsFunc(v.Reasons, isMalware):
			v.Action = Accept
			v.moveTo(min(v.Points, -correctionMargin), r)
		case r.Name == ReasonBlocked && p.Junk < 1:
			v.Action = max(v.Action, Junk)
			v.moveTo(max(v.Points, Points(v.Threshold)+correctionMargin), r)
		}
	}
}

// isMalware reports whether r is a virus or a disguised program, which a wanted sender's stolen
// account may send.
func isMalware(r Reason) bool {
	kind, attached := strings.CutPrefix(r.Name, "attachment.")
	return r.Name == "virus" || attached && (kind == "disguised" || kind == "double-extension")
}

// moveTo sets the score, and attributes the difference to r.
func (v *Verdict) moveTo(points float64, r Reason) {
	r = r.clean()
	r.Points += points - v.Points
	others := slices.DeleteFunc(v.Reasons, func(other Reason) bool { return other.Name == r.Name })
	v.Reasons = foremost(append(others[:min(len(others), MaxReasons-1)], r))
	v.Points = points
	v.Probability = Probability(points)
}
