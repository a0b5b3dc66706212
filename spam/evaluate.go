package spam

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"trivet/internal/spam/bogofilter"
	"trivet/storage/message"
)

// Trial configures an evaluation of the classifier on labelled mail.
type Trial struct {
	Dir   string  // contains ham/ and spam/, and optionally a file "order" with one relative path per line
	Seeds int     // number of shuffles to average; 0 means 1
	Noise float64 // fraction of training labels to flip, 0 to 0.5
	// Bogofilter also evaluates bogofilter, which must be installed.
	Bogofilter bool
	// Shuffle uses random orders instead of date order, unless Dir has an "order" file.
	Shuffle bool
	// Duplicates keeps the near-duplicates of earlier messages.
	Duplicates bool
}

// Measured holds the accuracy of a filter.
type Measured struct {
	Messages  int     `json:"messages"`
	Area      float64 `json:"one_minus_roca_percent"`
	RecallPer float64 `json:"recall_at_0.1_percent"` // percentage of spam caught at 0.1 % false positives
	RecallHun float64 `json:"recall_at_1_percent"`   // the same at 1 %
}

// TrialResult is the result of [Evaluate].
type TrialResult struct {
	Ham                int               `json:"ham"`
	Spam               int               `json:"spam"`
	Seeds              int               `json:"seeds"`
	Noise              float64           `json:"noise"`
	Feedback           Measured          `json:"immediate_feedback"` // judge, then learn, each message in order
	Split              Measured          `json:"split_30_70"`        // learn the first 30 %, judge the rest
	BogofilterFeedback *Measured         `json:"bogofilter_immediate_feedback,omitempty"`
	BogofilterSplit    *Measured         `json:"bogofilter_split_30_70,omitempty"`
	Calibrated         []CalibrationStep `json:"calibration"`
	PerSecond          float64           `json:"messages_per_second"` // messages scored and learned per CPU second
	Judging            float64           `json:"verdicts_per_second"` // messages scored per CPU second
	Features           float64           `json:"features_per_message"`
	ModelSize          int               `json:"model_octets"`

	Order      string `json:"order"`      // date, file or shuffled
	Duplicates int    `json:"duplicates"` // messages left out
	// Undamped is Feedback without the damping of barely trained models, for comparison with
	// filters that have none. Verdicts do not use it.
	Undamped Measured `json:"undamped"`
	// For comparison, immediate feedback on all messages, near-duplicates included.
	AllInOrder  Measured `json:"all_in_order"`
	AllShuffled Measured `json:"all_shuffled"`
}

// CalibrationStep compares the predicted and the actual share of spam, for the messages in one
// range of probability.
type CalibrationStep struct {
	From     float64 `json:"from"`
	To       float64 `json:"to"`
	Messages int     `json:"messages"`
	Said     float64 `json:"said"` // mean predicted probability
	Were     float64 `json:"were"` // actual share of spam
}

// Sample is one labelled message.
type Sample struct {
	Path     string
	Unwanted bool
}

// Samples lists the labelled messages in dir. ordered reports whether an "order" file determined
// their order; otherwise they are sorted by path.
func Samples(dir string) (found []Sample, ordered bool, err error) {
	for _, label := range []string{"ham", "spam"} {
		entries, err := os.ReadDir(filepath.Join(dir, label))
		if err != nil {
			return nil, false, fmt.Errorf("read labelled mail: %w", err)
		}

		for _, e := range entries {
			if !e.IsDir() {
				found = append(found, Sample{filepath.Join(label, e.Name()), label == "spam"})
			}
		}
	}

	order, err := os.ReadFile(filepath.Join(dir, "order"))
	if os.IsNotExist(err) {
		return found, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read labelled mail: %w", err)
	}

	known := map[string]bool{}
	for _, s := range found {
		known[s.Path] = true
	}

	found = nil
	lines := bufio.NewScanner(bytes.NewReader(order))
	for lines.Scan() {
		path := filepath.Clean(strings.TrimSpace(lines.Text()))
		if !known[path] {
			return nil, false, fmt.Errorf("read labelled mail: order names %q, which is in neither ham nor spam", path)
		}
		found = append(found, Sample{path, strings.HasPrefix(path, "spam")})
	}
	return found, true, lines.Err()
}

// example is a sample with its extracted features.
type example struct {
	features Features
	unwanted bool
	path     string
	arrived  time.Time
	sketch   sketch
}

// outcome is a score with the true label.
type outcome struct {
	score    float64
	unwanted bool
}

// Evaluate measures the classifier. It reads each message once, and learns it again for each seed.
func Evaluate(ctx context.Context, t Trial) (TrialResult, error) {
	samples, ordered, err := Samples(t.Dir)
	if err != nil {
		return TrialResult{}, err
	}
	if len(samples) == 0 {
		return TrialResult{}, fmt.Errorf("read labelled mail: %s has no messages", t.Dir)
	}

	all, extraction, err := t.extractAll(samples)
	if err != nil {
		return TrialResult{}, err
	}

	out := TrialResult{Order: "file", Noise: t.Noise, ModelSize: slots * slotSize}
	if !ordered {
		out.Order = "date"
		byDate(all)
	}

	t.Seeds = max(1, t.Seeds)
	t.Shuffle = t.Shuffle && !ordered
	out.AllInOrder = t.feedback(ctx, all, false)
	out.AllShuffled = t.feedback(ctx, all, true)

	if !t.Duplicates {
		all = distinct(all)
	}

	if t.Shuffle {
		out.Order = "shuffled"
	} else {
		t.Seeds = 1
	}

	out.Seeds = t.Seeds
	out.Duplicates = len(samples) - len(all)
	return t.measure(ctx, all, extraction/time.Duration(len(samples)), out)
}

// feedback measures by immediate feedback alone.
func (t Trial) feedback(ctx context.Context, all []example, shuffle bool) (m Measured) {
	t.Shuffle = shuffle
	if !shuffle {
		t.Seeds = 1
	}

	for seed := uint64(0); seed < uint64(t.Seeds) && ctx.Err() == nil; seed++ {
		order, taught := t.arrange(all, seed)
		outcomes, _, _ := immediate(order, taught, newCalibration())
		m.add(outcomes, t.Seeds)
	}
	return m
}

// arrange returns the messages of one run in order, with their training labels.
func (t Trial) arrange(all []example, seed uint64) (order []example, taught []bool) {
	order = slices.Clone(all)
	random := rand.New(rand.NewPCG(seed, 1))
	if t.Shuffle {
		random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	return order, t.trainingLabels(order, random)
}

// measure fills in the main figures of out. extraction is the time to extract one message's features.
func (t Trial) measure(
	ctx context.Context, all []example, extraction time.Duration, out TrialResult,
) (TrialResult, error) {
	for _, l := range all {
		out.Features += float64(len(l.features)) / float64(len(all))
		if l.unwanted {
			out.Spam++
		} else {
			out.Ham++
		}
	}

	calibration := newCalibration()
	var judging, learning time.Duration
	for seed := range uint64(t.Seeds) {
		if err := ctx.Err(); err != nil {
			return out, err
		}

		order, taught := t.arrange(all, seed)
		feedback, undamped, took := immediate(order, taught, calibration)
		learning += took
		out.Feedback.add(feedback, t.Seeds)
		out.Undamped.add(undamped, t.Seeds)

		split, took := splitTrial(order, taught)
		judging += took
		out.Split.add(split, t.Seeds)

		if t.Bogofilter {
			if err := t.compare(ctx, order, taught, &out); err != nil {
				return out, err
			}
		}
	}

	n := float64(len(all))
	perMessage := extraction.Seconds()
	out.PerSecond = 1 / (perMessage + learning.Seconds()/n/float64(t.Seeds))
	out.Judging = 1 / (perMessage + judging.Seconds()/float64(out.Split.Messages)/float64(t.Seeds))
	out.Calibrated = calibration.steps()
	return out, nil
}

// extractBatch is the number of samples read before each timed round of feature extraction.
const extractBatch = 64

// extractAll reads the samples and extracts their features. took is the CPU time of the extraction.
func (t Trial) extractAll(samples []Sample) (all []example, took time.Duration, err error) {
	found := make(Features, 0, extractBatch*MaxFeatures)
	for batch := range slices.Chunk(samples, extractBatch) {
		raw := make([][]byte, len(batch))
		ends := make([]int, len(batch))
		for i, s := range batch {
			if raw[i], err = os.ReadFile(filepath.Join(t.Dir, s.Path)); err != nil {
				return nil, took, fmt.Errorf("read labelled mail: %w", err)
			}
		}

		found = found[:0]
		began := cpuTime()
		for i := range batch {
			if found, err = appendFeatures(found, Key{}, raw[i]); err != nil {
				return nil, took, err
			}
			ends[i] = len(found)
		}

		took += cpuTime() - began
		start := 0
		for i, s := range batch {
			m, err := message.ScanParts(bytes.NewReader(raw[i]))
			if err != nil {
				return nil, took, err
			}
			all = append(all, example{slices.Clone(found[start:ends[i]]), s.Unwanted,
				filepath.Join(t.Dir, s.Path), Arrival(raw[i]), sketchOf(raw[i], m.Root)})
			start = ends[i]
		}
	}
	return all, took, nil
}

// compare runs the same evaluations with bogofilter.
func (t Trial) compare(ctx context.Context, order []example, taught []bool, out *TrialResult) error {
	messages := make([]bogofilter.Message, len(order))
	for i, l := range order {
		messages[i] = bogofilter.Message{Path: l.path, Unwanted: taught[i]}
	}

	feedback, err := bogofilter.Feedback(ctx, nil, messages)
	if err != nil {
		return err
	}

	first := len(order) * 3 / 10
	split, err := bogofilter.Split(ctx, messages[:first], messages[first:])
	if err != nil {
		return err
	}

	if out.BogofilterFeedback == nil {
		out.BogofilterFeedback = &Measured{}
		out.BogofilterSplit = &Measured{}
	}

	out.BogofilterFeedback.add(outcomesOf(order, feedback), t.Seeds)
	out.BogofilterSplit.add(outcomesOf(order[first:], split), t.Seeds)
	return nil
}

func outcomesOf(order []example, scores []float64) []outcome {
	out := make([]outcome, len(scores))
	for i, score := range scores {
		out[i] = outcome{score, order[i].unwanted}
	}
	return out
}

// FeaturesOf returns the features of a message in memory.
func FeaturesOf(key Key, raw []byte) (Features, error) { return appendFeatures(nil, key, raw) }

func appendFeatures(dst Features, key Key, raw []byte) (Features, error) {
	m, err := message.ScanParts(bytes.NewReader(raw))
	if err != nil {
		return dst, err
	}
	return Extract(dst, key, raw[:m.HeaderSize], bytes.NewReader(raw), m)
}

// trainingLabels returns the training labels, with the fraction t.Noise flipped.
func (t Trial) trainingLabels(order []example, random *rand.Rand) []bool {
	out := make([]bool, len(order))
	for i, l := range order {
		out[i] = l.unwanted != (random.Float64() < t.Noise)
	}
	return out
}

// immediate judges each message by its calibrated points, and then learns it.
func immediate(
	order []example, taught []bool, c *calibration,
) (out, undamped []outcome, took time.Duration) {
	var m Model
	out = make([]outcome, len(order))
	undamped = make([]outcome, len(order))
	heads := make([]Head, 0, len(order)) // calibrated outside the timed loop, since a node calibrates only when it loads a model
	began := cpuTime()

	for i, l := range order {
		s := m.score(l.features)
		out[i] = outcome{s.total, l.unwanted}
		undamped[i] = outcome{s.undamped, l.unwanted}
		heads = append(heads, m.Head)
		m.learn(l.features, taught[i], rngFor(l.features))
	}

	took = cpuTime() - began
	for i, o := range out {
		then := Model{Head: heads[i]}
		then.settle()
		out[i].score = then.points(o.score)
		c.add(Probability(out[i].score), o.unwanted)
	}
	return out, undamped, took
}

// splitTrial learns the first 30 % and judges the rest.
func splitTrial(order []example, taught []bool) ([]outcome, time.Duration) {
	var m Model
	first := len(order) * 3 / 10
	for i, l := range order[:first] {
		m.learn(l.features, taught[i], rngFor(l.features))
	}

	m.settle()
	out := make([]outcome, 0, len(order)-first)
	began := cpuTime()

	for _, l := range order[first:] {
		out = append(out, outcome{m.points(m.score(l.features).total), l.unwanted})
	}
	return out, cpuTime() - began
}

// add adds the accuracy of one run to the mean over "of" runs.
func (m *Measured) add(outcomes []outcome, of int) {
	area, recall := curve(outcomes, 0.001, 0.01)
	m.Messages = len(outcomes)
	m.Area += area / float64(of)
	m.RecallPer += recall[0] / float64(of)
	m.RecallHun += recall[1] / float64(of)
}

// curve returns the area above the ROC curve and the recall at each given false-positive rate, all
// in percent. It sorts outcomes.
func curve(outcomes []outcome, shares ...float64) (above float64, recall []float64) {
	slices.SortFunc(outcomes, func(a, b outcome) int { return cmp.Compare(b.score, a.score) })
	spam := 0
	for _, o := range outcomes {
		if o.unwanted {
			spam++
		}
	}

	ham := len(outcomes) - spam
	recall = make([]float64, len(shares))

	caught := 0
	lost := 0
	sum := 0.0
	for i := 0; i < len(outcomes); {
		p := 0
		n := 0
		score := outcomes[i].score
		for ; i < len(outcomes) && outcomes[i].score == score; i++ {
			if outcomes[i].unwanted {
				p++
			} else {
				n++
			}
		}

		sum += float64(n) * (float64(caught) + float64(p)/2)
		caught += p
		lost += n
		for k, s := range shares {
			if float64(lost) <= s*float64(ham) {
				recall[k] = float64(caught) / float64(max(1, spam)) * 100
			}
		}
	}

	return (1 - sum/float64(max(1, spam))/float64(max(1, ham))) * 100, recall
}

// calibration counts messages by predicted probability.
type calibration struct {
	edges []float64
	found []CalibrationStep
}

func newCalibration() *calibration {
	c := &calibration{edges: []float64{0, 0.01, 0.1, 0.3, 0.5, 0.7, 0.9, 0.99, 1}}
	for i := range c.edges[1:] {
		c.found = append(c.found, CalibrationStep{From: c.edges[i], To: c.edges[i+1]})
	}
	return c
}

func (c *calibration) add(probability float64, unwanted bool) {
	i := 0
	for i < len(c.found)-1 && probability >= c.found[i].To {
		i++
	}

	s := &c.found[i]
	s.Messages++
	s.Said += probability

	if unwanted {
		s.Were++
	}
}

// steps turns the sums of each step into means, in place, and returns the steps. Call it only once.
func (c *calibration) steps() []CalibrationStep {
	for i := range c.found {
		if n := float64(c.found[i].Messages); n > 0 {
			c.found[i].Said /= n
			c.found[i].Were /= n
		}
	}
	return c.found
}
