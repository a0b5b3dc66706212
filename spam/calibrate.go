package spam

import "math"

// recordScore records in the histograms the score that a message had before it was learned.
func (h *Head) recordScore(total float64, unwanted bool) {
	bins := &h.HamScores
	if unwanted {
		bins = &h.SpamScores
	}

	bins[bin(total)]++
	sum := 0
	for _, n := range bins {
		sum += int(n)
	}

	if sum >= binsFull {
		for i := range bins {
			bins[i] /= 2
		}
	}
}

// doubt estimates the label error rate: the share of labels that contradicted a confident score.
func (h *Head) doubt() float64 {
	wrong, certain := 1, doubtFirst
	for i := range scoreBins {
		ham, spam := int(h.HamScores[i]), int(h.SpamScores[i])
		switch x := middle(i); {
		case x > doubtPoints:
			wrong += ham
			certain += ham + spam
		case x < -doubtPoints:
			wrong += spam
			certain += ham + spam
		}
	}

	return min(maxDoubt, float64(wrong)/float64(certain))
}

// bin returns the histogram bin of a score. Scores beyond the range go into the outermost bins.
func bin(total float64) int {
	return int(max(0, min(scoreBins-1, math.Floor(total/binWidth)+scoreBins/2)))
}

// middle returns the score at the middle of bin i.
func middle(i int) float64 { return (float64(i-scoreBins/2) + 0.5) * binWidth }

// scale is a linear map from scores to log-odds.
type scale struct{ slope, shift float64 }

// Parameters of the calibration fit. Its prior is a slope of 1, with the weight fitWeight.
const (
	fitWeight = 3
	fitShift  = 1 // prior points of a message unlike any learned, since regular senders are known
	fitRounds = 12
	fitEnough = 1e-6 // convergence threshold
	fitPrior  = 3
)

// reweightedHistograms returns the histograms, reweighted to the ratio of ham to spam in all training. An account
// that trains all ham first has few ham scores otherwise. Both are empty while either has few
// scores.
func (h *Head) reweightedHistograms() (ham, spam [scoreBins]float64) {
	hams, spams := 0.0, 0.0
	for i := range scoreBins {
		hams += float64(h.HamScores[i])
		spams += float64(h.SpamScores[i])
	}

	if min(hams, spams) < dampingMessages {
		return ham, spam
	}

	each := (hams + spams) / (float64(h.Ham) + float64(h.Spam))
	for i := range scoreBins {
		ham[i] = float64(h.HamScores[i]) * each * float64(h.Ham) / hams
		spam[i] = float64(h.SpamScores[i]) * each * float64(h.Spam) / spams
	}
	return ham, spam
}

// fit fits a scale to the histograms by logistic regression (Platt scaling).
func (h *Head) fit(ham, spam *[scoreBins]float64) scale {
	rarer := float64(min(h.Ham, h.Spam))
	unknown := fitShift * rarer / (rarer + dampingMessages)
	s := scale{1, unknown}
	for range fitRounds {
		// Newton's method on the log-likelihood, with a normal prior around slope 1 and that shift.
		// g is the gradient and h the negated Hessian; a stands for the slope and b for the shift.
		ga := fitWeight * (1 - s.slope)
		gb := fitWeight * (unknown - s.shift)

		haa := float64(fitWeight)
		hab := 0.0
		hbb := float64(fitWeight)
		for i := range scoreBins {
			all := ham[i] + spam[i]
			if all == 0 {
				continue
			}

			x := middle(i)
			p := Probability(s.slope*x + s.shift)
			miss := spam[i] - all*p
			ga += miss * x
			gb += miss

			v := all * p * (1 - p)
			haa += v * x * x
			hab += v * x
			hbb += v
		}

		det := haa*hbb - hab*hab
		slope := max(-1, min(1, (hbb*ga-hab*gb)/det))
		shift := max(-1, min(1, (haa*gb-hab*ga)/det))
		s.slope, s.shift = s.slope+slope, s.shift+shift

		if math.Abs(slope)+math.Abs(shift) < fitEnough {
			break
		}
	}
	return s
}

// calibrate returns the calibrated points of each bin: its observed share of spam, smoothed by
// fitPrior messages from the fitted line. Adjacent bins are pooled where needed to make the result
// monotonic.
func (h *Head) calibrate() (points [scoreBins]float64) {
	type pool struct {
		spam, all float64
		end       int
	}

	ham, spam := h.reweightedHistograms()
	line := h.fit(&ham, &spam)
	pools := make([]pool, 0, scoreBins)
	for i := range scoreBins {
		p := pool{spam[i] + fitPrior*Probability(line.slope*middle(i)+line.shift), ham[i] + spam[i] + fitPrior, i + 1}
		for n := len(pools) - 1; n >= 0 && pools[n].spam*p.all >= p.spam*pools[n].all; n-- {
			p.spam, p.all = p.spam+pools[n].spam, p.all+pools[n].all
			pools = pools[:n]
		}
		pools = append(pools, p)
	}

	at := 0
	for _, p := range pools {
		for ; at < p.end; at++ {
			points[at] = Points(p.spam / p.all)
		}
	}
	return points
}

// points converts a score to the points used in verdicts. Calibration may only lower the score,
// because it knows nothing about future kinds of ham.
//
// Letting it raise scores too separates spam from ham less well on mail in date order.
func (m *Model) points(total float64) float64 {
	if m.Ham == 0 || m.Spam == 0 {
		return 0
	}
	return min(total, m.calibrated(total))
}

// calibrated returns the calibrated points of a score, interpolating between bins.
func (m *Model) calibrated(total float64) float64 {
	if m.Ham == 0 || m.Spam == 0 {
		return 0
	}
	at := max(0, min(scoreBins-1, total/binWidth+scoreBins/2-0.5))
	low := min(scoreBins-2, int(at))
	return m.binPoints[low] + (at-float64(low))*(m.binPoints[low+1]-m.binPoints[low])
}

// floor returns the points that at most 0.1 % of the learned ham, plus one message, exceeded.
func (m *Model) floor() float64 {
	all := 0
	for _, n := range m.HamScores {
		all += int(n)
	}

	allowed := all/1000 + 1
	for i := scoreBins - 1; i >= 0; i-- {
		allowed -= int(m.HamScores[i])
		if allowed < 0 {
			return m.calibrated(middle(i) + binWidth/2)
		}
	}
	return math.Inf(-1)
}
