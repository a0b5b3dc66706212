package spam

import "math"

// bayes combines token probabilities by the Robinson-Fisher method. It keeps two products, each
// with a separate binary exponent to avoid underflow.
type bayes struct {
	perHam, perSpam     float64 // frequency that one occurrence represents
	hamTrust, spamTrust float64 // evidence that one occurrence provides
	doubt               float64
	spam, ham           float64 // products
	spamPower, hamPower int
	n                   float64
}

// bayes returns an empty accumulator for one message's tokens, weighted by how much ham and spam the
// model has learned.
func (m *Model) bayes() bayes {
	// That a token was seen only under the commoner label may just be for lack of the other. Taking
	// ham for spam is the worse mistake, hence the square.
	ratio := (float64(m.Ham) + 1) / (float64(m.Spam) + 1)
	return bayes{perHam: 1 / max(1, float64(m.Ham)), perSpam: 1 / max(1, float64(m.Spam)),
		hamTrust: min(1, 1/ratio), spamTrust: min(1, ratio*ratio), doubt: m.doubt, spam: 1, ham: 1}
}

// add adds a token by its counts. It subtracts the occurrences that wrong labels would explain, so
// that one wrong label does not neutralise a strong spam token.
func (b *bayes) add(ham, spam float64) {
	n := ham*b.hamTrust + spam*b.spamTrust
	wrong := b.doubt * (ham + spam)
	x := max(0, spam-wrong) * b.perSpam
	y := max(0, ham-wrong) * b.perHam
	strong := bayesStrong * b.doubt

	f := (strong*bayesPrior + n*x/(x+y)) / (strong + n)
	if math.Abs(f-0.5) <= bayesClear {
		return
	}

	b.n++
	b.spam *= 1 - f
	b.ham *= f

	if b.spam < 1e-200 {
		power := 0
		b.spam, power = math.Frexp(b.spam)
		b.spamPower += power
	}
	if b.ham < 1e-200 {
		power := 0
		b.ham, power = math.Frexp(b.ham)
		b.hamPower += power
	}
}

// deviation returns how far the message leans towards spam, in standard deviations. It is the
// difference of the two chi-square statistics, each normalised by the Wilson-Hilferty
// transformation.
func (b *bayes) deviation() float64 {
	if b.n == 0 {
		return 0
	}

	z := func(product float64, power int) float64 {
		chi := -2 * (math.Log(product) + float64(power)*math.Ln2)
		spread := 2 / (18 * b.n)
		return (math.Cbrt(chi/(2*b.n)) - (1 - spread)) / math.Sqrt(spread)
	}

	d := z(b.spam, b.spamPower) - z(b.ham, b.hamPower)
	if d > 0 && b.n > bayesEnough {
		d *= math.Sqrt(bayesEnough / b.n)
	}
	return d
}
