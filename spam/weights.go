package spam

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// weights holds, by the name of a reason, the share of its points that lessons have added or taken
// away. The reason itself keeps its starting points, so stored verdicts stay valid as training data.
//
// Weights are part of the model's head, so they share its replication, quota and reset, and a delivery
// reads nothing more for them (BenchmarkReweigh).
type weights map[string]float32

// nameWeights is the name of the reason that carries the effect of all weights on a message.
const nameWeights = "weights"

// Parameters of the weights; see DESIGN.md.
const (
	weightRate = 0.1 // the most by which one lesson changes a weight
	minWeight  = -1  // a reason may lose all its points, but never counts the other way
	maxWeight  = 0.5
	// minShift is the least effect, in points, that a verdict takes. It spares ordinary mail a
	// stored reason.
	minShift = 0.3
	// maxWeights and maxWeightName keep a head within the 4 KiB that storage takes.
	maxWeights    = 100
	maxWeightName = 32
)

// learnable holds the name prefixes of the reasons whose points are estimates. The others come from
// an administrator's block lists, limits and scanners, a user's decisions, or dangerous attachments.
var learnable = []string{"sign.", "phishing.", "rdns.", "helo.", "spf.", "dkim.", "dmarc.",
	"reputation.", "sender.first"}

func isLearnable(name string) bool {
	return len(name) <= maxWeightName &&
		slices.ContainsFunc(learnable, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// isEvidence reports whether a stored reason is a check's finding, and not a result of earlier lessons.
func isEvidence(name string) bool {
	return !slices.Contains([]string{nameClassifier, nameWeights, nameOthers, ReasonAllowed, ReasonBlocked, ReasonRejected}, name)
}

// learnWeights takes a step of logistic regression on the whole verdict, so that a reason gains or
// loses only where the classifier and the other reasons fall short. It must precede [Model.learn].
// most limits the classifier's points, as in a verdict.
//
// The reasons come from the stored verdict or, for imported mail, from the local checks. The files of
// 'spam learn' have none. Nor does mail that was deleted unread, or a keyword that repeats the verdict:
// both would confirm the filter's own opinion.
func (m *Model) learnWeights(l Lesson, features Features, most float64) {
	if len(l.Reasons) == 0 {
		return
	}

	m.settle()
	points := clip(m.judge(features), most)
	for _, r := range l.Reasons {
		if isEvidence(r.Name) {
			points += r.Points * float64(1+m.weights[r.Name])
		}
	}

	miss := -Probability(points)
	if l.Unwanted {
		miss++
	}

	for _, r := range l.Reasons {
		m.moveWeight(r.Name, weightRate*miss*clip(r.Points, 1))
	}
}

// moveWeight adds step to the weight of a reason, within its bounds. It ignores a reason that is not
// learnable, and a new one if the model has maxWeights.
func (m *Model) moveWeight(name string, step float64) {
	weight, known := m.weights[name]
	if !isLearnable(name) || !known && len(m.weights) >= maxWeights {
		return
	}

	if m.weights == nil {
		m.weights = weights{}
	}
	m.weights[name] = float32(boundWeight(float64(weight) + step))
}

func boundWeight(weight float64) float64 { return max(minWeight, min(maxWeight, weight)) }

// weight returns the weight of r in a verdict. One that works against the message is damped until
// the model knows ham, which may have the same reason.
func (m *Model) weight(r Reason) float64 {
	weight := float64(m.weights[r.Name])
	if weight*r.Points > 0 {
		weight *= float64(m.Ham) / (float64(m.Ham) + dampingMessages)
	}
	return weight
}

// reweigh returns the effect of the learned weights on reasons, or the zero Reason, and the part of it
// that rests on others' lessons; see [Verdict.ownShare]. The server-wide weights and the server-wide classifier
// together stay within [MaxShared].
func (o Opinion) reweigh(reasons []Reason, ownShare float64) (_ Reason, fromOthers float64) {
	if o.own == nil {
		return Reason{}, 0
	}

	var personal, shared float64
	for _, r := range reasons {
		own := o.own.weight(r)
		both := boundWeight(own + o.own.reliance()*o.host.weight(r))
		personal += own * r.Points
		shared += (both - own) * r.Points
		if isBadReputation(r) {
			fromOthers += own * r.Points * (1 - ownShare)
		}
	}

	shift := personal + clip(o.Shared+shared, MaxShared) - o.Shared
	if math.Abs(shift) < minShift {
		return Reason{}, 0
	}

	what := "unwanted"
	if shift < 0 {
		what = "wanted"
	}

	return Reason{Name: nameWeights, Points: shift,
		Text: fmt.Sprintf("mail with these findings was %s more often than their points say", what)}, fromOthers + shift - personal
}

// Weights returns, by the name of a reason, the factor that a model has learned for its points. It
// takes a serialised model head, and returns nil if that holds none.
func Weights(head []byte) map[string]float64 {
	var m Model
	if m.unmarshalHead(head) != nil || len(m.weights) == 0 {
		return nil
	}

	factors := map[string]float64{}
	for name, weight := range m.weights {
		factors[name] = math.Round(100*float64(1+weight)) / 100
	}
	return factors
}

// appendTo serialises the weights in order of name, each as a length byte, the name and a float32.
func (w weights) appendTo(b []byte) []byte {
	for _, name := range slices.Sorted(maps.Keys(w)) {
		b = append(b, byte(len(name)))
		b = append(b, name...)
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(w[name]))
	}
	return b
}

// readWeights parses the output of appendTo.
func readWeights(b []byte) (weights, error) {
	w := weights{}
	for len(b) > 0 {
		end := 1 + int(b[0])
		if len(b) < end+4 {
			return nil, errStored
		}

		weight := math.Float32frombits(binary.LittleEndian.Uint32(b[end:]))
		if !(weight >= minWeight && weight <= maxWeight) {
			return nil, errStored
		}

		w[string(b[1:end])] = weight
		b = b[end+4:]
	}
	return w, nil
}
