package spam

import (
	"math"
	"math/rand/v2"
)

// Training parameters, chosen by measurement; see DESIGN.md.
const (
	learnRate           = 0.02  // for the first message with a feature; falls with count^-1/4
	learnStep           = 6     // most points by which a message moves its own score, since its label may be wrong
	learnMargin         = 0.02  // weights are not updated if the prediction error is smaller
	bayesWeight         = 0.4   // weight of the naive Bayes part, in points per standard deviation
	bayesClear          = 0.47  // tokens whose probability is closer to 1/2 than this are ignored
	bayesStrong         = 4     // Robinson's s, the strength of the prior, as a multiple of the label error rate
	bayesEnough         = 30    // more tokens than this do not increase the spam score
	bayesPrior          = 0.52  // Robinson's x: the probability of a token never seen
	doubtPoints         = 4     // a label that contradicts a score beyond this counts as wrong
	doubtFirst          = 200   // prior of the label error rate: one wrong label in this many
	doubtTrust          = 0.005 // label error rate assumed by weight updates
	maxDoubt            = 0.25
	dampingMessages     = 15  // messages of the other label at which a score counts half
	gramDampingMessages = 600 // spam messages at which a positive 4-gram score counts half
	hamBias             = 0.5 // points in favour of every message
	weightUnit          = 1 << 14
	slotSize            = 4 // bytes of a serialised slot
)

// slot holds the statistics of one feature.
type slot struct {
	weight    int16 // for a 4-gram, its regression weight in 1/weightUnit points; for a token, its tag
	ham, spam uint8 // message counters, see occurrences; both are 0 in a free slot
}

// Model is a trained classifier. It is immutable once shared, so scoring needs no lock.
type Model struct {
	Head
	slots   []slot  // nil if untrained
	weights weights // of the other checks' reasons
	// Derived from Head:
	doubt     float64            // estimated label error rate
	binPoints [scoreBins]float64 // calibrated points at the middle of each bin; set by settle
}

// Head holds a model's message counts and score histograms.
type Head struct {
	Ham, Spam uint32 // messages learned
	// Histograms of the scores that messages had before they were learned, in bins of half a point
	// from -16.
	HamScores, SpamScores [scoreBins]uint16
}

const (
	scoreBins = 64
	binWidth  = 0.5
	// binsFull is the count at which a histogram is halved, so that it reflects the current model.
	binsFull = 4000
)

// maxExactCount is the value up to which counters are exact. Above it they are logarithmic, with 16 steps
// per doubling.
const maxExactCount = 64

// occurrences maps a counter value to the number of messages that it represents.
var occurrences = func() (t [256]float64) {
	for c := range t {
		t[c] = float64(c)
		if c > maxExactCount {
			t[c] = maxExactCount * math.Exp2(float64(c-maxExactCount)/16)
		}
	}
	return t
}()

// slowdown tabulates (1+count)^-1/4, the factor of the learning rate.
var slowdown = func() (t [4096]float32) {
	for n := range t {
		t[n] = float32(math.Pow(1+float64(n), -0.25))
	}
	return t
}()

// rateFactor returns the factor of the learning rate for a feature that was seen in count messages.
func rateFactor(count float64) float64 {
	if n := int(count); n < len(slowdown) {
		return float64(slowdown[n])
	}
	return math.Pow(1+count, -0.25)
}

// score holds the partial and total scores of a message.
type score struct {
	regression float64 // points of the logistic regression alone, used for training it
	undamped   float64 // points of regression and naive Bayes together
	total      float64 // before calibration
}

// score computes the scores of a message from its features.
func (m *Model) score(features Features) score {
	if m.slots == nil {
		return score{}
	}

	var sum int64
	b := m.bayes()
	for _, f := range features {
		if f < grams {
			sum += int64(m.slots[f].weight)
		} else if s := m.token(f); s != nil {
			b.add(occurrences[s.ham], occurrences[s.spam])
		}
	}

	out := score{regression: float64(sum) / weightUnit}
	ofGrams := out.regression + m.balance()
	ofTokens := bayesWeight * b.deviation()
	out.undamped = ofGrams + ofTokens
	out.total = m.damped(m.dampGrams(ofGrams) + ofTokens - hamBias)
	return out
}

// dampGrams scales down positive regression points while little spam has been learned. All messages
// share 4-grams, so a run of spam lessons also raises the score of ham. Tokens have no such drift,
// so a new model relies on them.
func (h *Head) dampGrams(points float64) float64 {
	return min(points, points*float64(h.Spam)/(float64(h.Spam)+gramDampingMessages))
}

// balance returns the points that offset the regression's bias towards ham while it has learned
// much ham and little spam.
func (h *Head) balance() float64 {
	ham, spam := float64(h.Ham)+1, float64(h.Spam)+1
	return max(0, math.Log(ham/spam)) * dampingMessages / (spam + dampingMessages)
}

// damped scales down the score of a barely trained model. Calling a message spam takes few examples
// of spam but many of ham, which it might also resemble, and vice versa.
func (h *Head) damped(points float64) float64 {
	like, other := float64(h.Ham), float64(h.Spam)
	if points > 0 {
		like, other = other, like
	}
	return points * min(like/(like+1), other/(other+dampingMessages))
}

// token returns the slot of a token, or nil.
func (m *Model) token(f uint32) *slot {
	bucket := m.bucket(f)
	for i := range bucket {
		if s := &bucket[i]; s.weight == int16(f) && s.ham|s.spam != 0 {
			return s
		}
	}
	return nil
}

func (m *Model) bucket(f uint32) []slot { return m.slots[f>>tagBits*ways:][:ways] }

// tokenSlot returns the slot of a token, allocating a free slot or else a random one whose token
// was seen only once. It returns nil if all tokens in the bucket are more frequent.
func (m *Model) tokenSlot(f uint32, rng *rng) *slot {
	if s := m.token(f); s != nil {
		return s
	}

	bucket := m.bucket(f)
	first := rng.way()
	var once *slot
	for i := range bucket {
		switch s := &bucket[(first+i)%ways]; int(s.ham) + int(s.spam) {
		case 0:
			*s = slot{weight: int16(f)}
			return s
		case 1:
			once = s
		}
	}

	if once != nil {
		*once = slot{weight: int16(f)}
	}
	return once
}

// learn trains the model on one message. The model must not be shared yet.
//
// A doubtful label shrinks only the regression's step. The counters take every lesson in full, because
// discounting doubtful ones there would confirm the model's own mistakes.
func (m *Model) learn(features Features, unwanted bool, rng *rng) {
	if m.slots == nil {
		m.slots = make([]slot, slots)
		m.doubt = m.Head.doubt()
	}

	predicted := m.score(features)
	if min(m.Ham, m.Spam) >= dampingMessages { // earlier scores are all near 0 and would distort the calibration
		m.recordScore(predicted.total, unwanted)
	}

	miss := -Probability(predicted.regression)
	right := Probability(-m.damped(predicted.undamped))
	if unwanted {
		miss++
		right = 1 - right
	}
	if math.Abs(miss) > learnMargin {
		// The more certain the whole model was of the other label, the more likely this one is wrong.
		trust := (1 - doubtTrust) * right / ((1-doubtTrust)*right + doubtTrust*(1-right))
		m.updateWeights(features, learnRate*miss, trust, rng)
	}

	m.count(features, unwanted, 1, rng)
}

// updateWeights takes a gradient step on the weights of a message's 4-grams. The step is capped and
// then scaled by trust.
func (m *Model) updateWeights(features Features, step, trust float64, rng *rng) {
	whole := 0.0
	for _, f := range features {
		if f < grams {
			s := m.slots[f]
			whole += rateFactor(occurrences[s.ham] + occurrences[s.spam])
		}
	}

	if math.Abs(step)*whole > learnStep {
		step = math.Copysign(learnStep/whole, step)
	}

	step *= trust * weightUnit
	for _, f := range features {
		if f >= grams {
			continue
		}

		s := &m.slots[f]
		change := step * rateFactor(occurrences[s.ham]+occurrences[s.spam])
		whole := math.Floor(change)
		if rng.Float64() < change-whole { // stochastic rounding, so that small steps are not lost
			whole++
		}
		s.weight = int16(max(math.MinInt16, min(math.MaxInt16, float64(s.weight)+whole)))
	}
}

// unlearn removes a message from the counters. It leaves the weights, which learning the message
// with the other label corrects.
func (m *Model) unlearn(features Features, unwanted bool, rng *rng) {
	if m.slots != nil {
		m.count(features, unwanted, -1, rng)
	}
}

// count adds a message to the counters (by = 1) or removes it (by = -1).
func (m *Model) count(features Features, unwanted bool, by int, rng *rng) {
	all := &m.Ham
	if unwanted {
		all = &m.Spam
	}

	if by < 0 && *all == 0 {
		return
	}

	*all = uint32(int64(*all) + int64(by))
	for _, f := range features {
		var s *slot
		switch {
		case f < grams:
			s = &m.slots[f]
		case by > 0:
			s = m.tokenSlot(f, rng)
		default:
			s = m.token(f)
		}

		if s == nil {
			continue
		}

		counter := &s.ham
		if unwanted {
			counter = &s.spam
		}

		if by > 0 && *counter < maxExactCount {
			*counter++
		} else {
			*counter = stepCounter(*counter, by, rng)
		}
	}

	m.doubt = m.Head.doubt()
}

// settle recomputes the fields derived from the head. It must be called before points.
func (m *Model) settle() {
	m.binPoints = m.calibrate()
	m.doubt = m.Head.doubt()
}

// stepCounter returns c incremented or decremented. Above maxExactCount, the counter changes probabilistically.
func stepCounter(c uint8, by int, rng *rng) uint8 {
	switch {
	case by > 0 && c == math.MaxUint8, by < 0 && c == 0:
		return c
	case by > 0 && rng.Float64()*(occurrences[c+1]-occurrences[c]) < 1:
		return c + 1
	case by < 0 && (c <= maxExactCount || rng.Float64()*(occurrences[c]-occurrences[c-1]) < 1):
		return c - 1
	}
	return c
}

// rngFor returns a generator seeded from a message's features, so that the same lessons give the
// same model.
func rngFor(features Features) *rng {
	h := uint64(fnvOffset)
	for _, f := range features {
		h = (h ^ uint64(f)) * fnvPrime
	}
	return newRNG(h)
}

// rng is a random number generator. It yields the same numbers as [rand.Rand], without an interface
// call for each.
type rng struct{ rand.PCG }

func newRNG(seed uint64) *rng { return &rng{*rand.NewPCG(seed, golden)} }

// Float64 returns a number in [0, 1).
func (r *rng) Float64() float64 { return float64(r.Uint64()<<11>>11) / (1 << 53) }

// way returns a random index within a bucket.
func (r *rng) way() int { return int(uint32(r.Uint64()) % ways) }
