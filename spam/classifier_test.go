package spam

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"trivet/storage/message"
)

// fakeLedger keeps models in memory.
type fakeLedger struct {
	models     map[int64]Stored
	lessons    []Lesson
	bodies     map[int64][]byte
	learned    map[string]Label
	share      map[int64]int64
	generation uint64
	reads      int
	keys       int // times the key was asked for
	refuse     error
}

func newFakeLedger() *fakeLedger {
	return &fakeLedger{models: map[int64]Stored{}, bodies: map[int64][]byte{}, learned: map[string]Label{}, share: map[int64]int64{}}
}

func (f *fakeLedger) Key(context.Context) (*Key, error) {
	f.keys++
	return &Key{1, 2, 3}, nil
}

func (f *fakeLedger) Generation() uint64 { return f.generation }

func (f *fakeLedger) Version(_ context.Context, account int64) (int64, error) {
	return f.models[account].Version, nil
}

func (f *fakeLedger) Model(_ context.Context, account int64) (Stored, error) {
	f.reads++
	m := f.models[account]
	m.Account = account
	return m, nil
}

func (f *fakeLedger) Lessons(_ context.Context, limit int) ([]Lesson, error) {
	var out []Lesson
	for _, l := range f.lessons[:min(limit, len(f.lessons))] {
		if label, ok := f.learned[fmt.Sprint(l.Account, l.Hash)]; ok {
			l.Learned = true
			l.WasUnwanted = label.Unwanted
			l.Shared = label.Shared
		}
		out = append(out, l)
	}
	return out, nil
}

type fakeBody struct{ *bytes.Reader }

func (fakeBody) Close() error { return nil }

func (f *fakeLedger) Message(_ context.Context, id int64) (Body, error) {
	b, ok := f.bodies[id]
	if !ok {
		return nil, io.ErrUnexpectedEOF
	}
	return fakeBody{bytes.NewReader(b)}, nil
}

func (f *fakeLedger) Share(_ context.Context, account int64) (int64, error) {
	if n, ok := f.share[account]; ok {
		return n, nil
	}
	return 200, nil
}

func (f *fakeLedger) Train(_ context.Context, t Training) error {
	if f.refuse != nil {
		return f.refuse
	}

	f.lessons = slices.DeleteFunc(f.lessons, func(l Lesson) bool { return slices.Contains(t.Done, l.ID) })
	for _, l := range t.Labels {
		f.learned[fmt.Sprint(l.Account, l.Hash)] = l
		if l.Charged {
			n, _ := f.Share(context.Background(), l.Account)
			f.share[l.Account] = n - 1
		}
	}

	f.generation++
	for _, c := range t.Changes {
		c.After.Version = int64(f.generation)
		f.models[c.After.Account] = c.After
	}
	return nil
}

// teach queues a message that is kept.
func (f *fakeLedger) teach(account int64, raw string, unwanted bool) {
	id := int64(len(f.bodies) + 1)
	for known, body := range f.bodies {
		if string(body) == raw {
			id = known
		}
	}

	f.bodies[id] = []byte(raw)
	next := int64(1)
	for _, l := range f.lessons {
		next = max(next, l.ID+1)
	}
	f.lessons = append(f.lessons, Lesson{ID: next + int64(f.generation)*1000, Account: account, Message: id, Hash: fmt.Appendf(nil, "%016d", id), Unwanted: unwanted})
}

func (f *fakeLedger) learnAll(t *testing.T) {
	t.Helper()
	trainer := Trainer{Ledger: f, Logger: slog.New(slog.DiscardHandler)}
	for len(f.lessons) > 0 {
		if _, err := trainer.Step(t.Context(), trainBatch); err != nil {
			t.Fatal(err)
		}
	}
}

// mail returns the nth generated ham or spam message.
func mail(n int, unwanted bool) string {
	random := rand.New(rand.NewPCG(uint64(n), 7))
	words := strings.Fields("meeting report agenda tuesday budget review minutes draft attached regards project schedule")
	if unwanted {
		words = strings.Fields("winner pills cheap replica casino lottery unsubscribe guaranteed cash prize click urgent")
	}

	common := strings.Fields("the a of and to in it is that for you with on this are we have be will not")
	var b strings.Builder
	fmt.Fprintf(&b, "From: person%d@host%d.example\r\nSubject: number %d\r\n\r\n", n, n%7, n)

	for range 60 {
		list := common
		if random.IntN(3) == 0 {
			list = words
		}
		b.WriteString(list[random.IntN(len(list))] + " ")
	}

	b.WriteString("\r\n")
	return b.String()
}

// asMessage is a message as smtp hands it over.
func asMessage(raw string, to ...Recipient) *Message {
	m, _ := message.Scan(strings.NewReader(raw))
	return &Message{Header: []byte(raw[:m.HeaderSize]), Raw: strings.NewReader(raw), Structure: m, Recipients: to}
}

func classify(t *testing.T, c *Classifier, raw string, account int64) Opinion {
	t.Helper()
	f, err := c.Classify(t.Context(), asMessage(raw))
	if err != nil {
		t.Fatal(err)
	}

	o, err := f(Recipient{Account: account})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestUntrainedClassifierIsNeutral(t *testing.T) {
	f := newFakeLedger()
	c := NewClassifier(f)
	for range 2 {
		if o := classify(t, c, mail(1, true), 1); o != neutral() {
			t.Errorf("%+v of who knows nothing", o)
		}
	}

	if f.keys+f.reads != 0 {
		t.Errorf("the key was read %d times, models %d times", f.keys, f.reads)
	}

	f.teach(1, mail(2, true), true)
	f.learnAll(t)
	if o := classify(t, c, mail(1, true), 1); o != neutral() {
		t.Errorf("%+v of who knows unwanted mail alone", o)
	}
}

// TestClassifierLearns trains two accounts with opposite labels; a third gets the server-wide model.
func TestClassifierLearns(t *testing.T) {
	f := newFakeLedger()
	c := NewClassifier(f)
	for i := range 60 {
		f.teach(1, mail(i, i%2 == 0), i%2 == 0)
	}

	f.learnAll(t)
	bad := classify(t, c, mail(1000, true), 1)
	good := classify(t, c, mail(1001, false), 1)
	if bad.Personal < 1 || good.Personal > -1 || bad.Shared <= 0 || good.Shared >= 0 || bad.Mature {
		t.Errorf("unwanted %+v, wanted %+v", bad, good)
	}

	other := classify(t, c, mail(1000, true), 2)
	if other.Personal != 0 || other.Shared < 0.5 || other.Shared > MaxShared {
		t.Errorf("who taught nothing: %+v", other)
	}

	for i := range 60 {
		f.teach(2, mail(i, i%2 == 0), i%2 != 0)
	}

	f.learnAll(t)
	if o := classify(t, c, mail(1000, true), 2); o.Personal > -1 {
		t.Errorf("who finds the opposite: %+v", o)
	}
	if o := classify(t, c, mail(1000, true), 1); o.Personal < 1 {
		t.Errorf("what one teaches moves another's verdict: %+v, want Personal at least 1", o)
	}
}

// TestRelabelling checks that a message trained as spam and then as ham counts only as ham.
func TestRelabelling(t *testing.T) {
	f := newFakeLedger()
	for i := range 20 {
		f.teach(1, mail(i, i%2 == 0), i%2 == 0)
	}

	f.learnAll(t)
	raw := mail(0, true)
	for range 5 { // the same again changes nothing
		f.teach(1, raw, true)
	}

	before := f.models[1]
	f.learnAll(t)
	if f.models[1].Spam != 10 || !bytes.Equal(before.Slots, f.models[1].Slots) {
		t.Errorf("learned again: %d unwanted", f.models[1].Spam)
	}

	c := NewClassifier(f)
	was := classify(t, c, raw, 1).Personal
	f.teach(1, raw, false)
	f.learnAll(t)

	if m := f.models[1]; m.Ham != 11 || m.Spam != 9 {
		t.Errorf("%d wanted, %d unwanted", m.Ham, m.Spam)
	}
	if now := classify(t, c, raw, 1).Personal; now >= was {
		t.Errorf("from %v to %v points", was, now)
	}

	// Both labels within one batch.
	f.teach(1, raw, true)
	f.teach(1, raw, false)
	f.teach(1, raw, true)
	f.learnAll(t)

	if m, h := f.models[1], f.models[Host]; m.Ham != 10 || m.Spam != 10 || h.Ham != 10 || h.Spam != 10 {
		t.Errorf("%d wanted, %d unwanted; of the server %d, %d", m.Ham, m.Spam, h.Ham, h.Spam)
	}
}

// flood is a lesson with as many features as there may be, which nobody has seen before: they fill the table.
func flood(n int, unwanted bool) Lesson {
	random := rand.New(rand.NewPCG(uint64(n), 3))
	features := make(Features, MaxFeatures)
	for i := range features {
		features[i] = uint32(firstWays+random.IntN(buckets))<<tagBits | random.Uint32()>>(32-tagBits)
	}
	return Lesson{ID: int64(1_000_000 + n), Hash: fmt.Appendf(nil, "%016x", n), Unwanted: unwanted, Features: features.Marshal()}
}

// TestSameLessonsSameModel checks that models are identical however lessons are batched, despite
// probabilistic counters and evicted tokens.
func TestSameLessonsSameModel(t *testing.T) {
	var all [2]*fakeLedger
	for n, batch := range []int{trainBatch, 5} {
		f := newFakeLedger()
		all[n] = f
		for i := range 160 {
			f.teach(int64(i%2), mail(i, i%3 == 0), i%3 == 0)
		}

		for i := range 15 {
			f.lessons = append(f.lessons, flood(i, i%2 == 0))
		}

		for len(f.lessons) > 0 {
			trainer := Trainer{Ledger: f, Logger: slog.New(slog.DiscardHandler)}
			if _, err := trainer.Step(t.Context(), batch); err != nil {
				t.Fatal(err)
			}
		}
	}

	for account, m := range all[0].models {
		if other := all[1].models[account]; !bytes.Equal(m.Slots, other.Slots) || !bytes.Equal(m.Head, other.Head) {
			t.Errorf("the models of %d differ", account)
		}
	}

	host, err := readModel(all[0].models[Host].Head, all[0].models[Host].Slots)
	if err != nil {
		t.Fatal(err)
	}

	full := 0
	most := uint8(0)
	for i, s := range host.slots {
		most = max(most, s.ham, s.spam)
		if i >= grams && s.ham|s.spam != 0 {
			full++
		}
	}

	if most <= maxExactCount || full < (slots-grams)*3/4 {
		t.Errorf("this tried little: %d tokens, the highest counter is %d", full, most)
	}
}

// TestPoisoningIsBounded checks that an account's wrong labels move the server-wide model only within its
// quota.
func TestPoisoningIsBounded(t *testing.T) {
	f := newFakeLedger()
	for i := range 400 {
		f.teach(Host, mail(i, i%2 == 0), i%2 == 0)
	}

	f.learnAll(t)
	c := NewClassifier(f)
	judge := func() (wrong int) {
		for i := range 100 {
			if o := classify(t, c, mail(5000+i, i%2 == 0), 99); o.Shared > 0 != (i%2 == 0) {
				wrong++
			}
		}
		return wrong
	}

	if n := judge(); n > 2 {
		t.Fatalf("%d of 100 wrong to begin with, want at most 2", n)
	}

	const share = 40
	f.share[7] = share
	before := f.models[Host]

	for i := range 400 {
		f.teach(7, mail(10_000+i, i%2 == 0), i%2 != 0)
	}

	f.learnAll(t)
	after := f.models[Host]
	if f.models[7].Ham+f.models[7].Spam != 400 || f.share[7] != 0 {
		t.Errorf("its own model learned %d", f.models[7].Ham+f.models[7].Spam)
	}
	if n := after.Ham + after.Spam - before.Ham - before.Spam; n != share {
		t.Errorf("the server's model learned %d lessons, the share is %d", n, share)
	}
	if most := moved(t, before, after); most > share*learnRate {
		t.Errorf("a weight moved by %v points", most)
	}

	if n := judge(); n > 10 {
		t.Errorf("%d of 100 wrong after it, want at most 10", n)
	}
}

// TestFloodingIsBounded checks that a flood of new tokens evicts no token that was seen more than once.
func TestFloodingIsBounded(t *testing.T) {
	f := newFakeLedger()
	for i := range 400 {
		f.teach(Host, mail(i, i%2 == 0), i%2 == 0)
	}

	f.learnAll(t)
	before, err := readModel(f.models[Host].Head, f.models[Host].Slots)
	if err != nil {
		t.Fatal(err)
	}

	for i := range 200 {
		l := flood(i, i%2 == 0)
		l.Account = 7
		f.lessons = append(f.lessons, l)
	}

	f.learnAll(t)
	if f.share[7] != 0 {
		t.Fatalf("%d lessons of its share are left, want 0", f.share[7])
	}

	after, err := readModel(f.models[Host].Head, f.models[Host].Slots)
	if err != nil {
		t.Fatal(err)
	}

	for i, s := range before.slots {
		if i >= grams && s.ham+s.spam > 1 && after.slots[i].weight != s.weight {
			t.Fatalf("a token that was seen %d times lost its place", s.ham+s.spam)
		}
	}

	wrong := 0
	c := NewClassifier(f)
	for i := range 100 {
		if o := classify(t, c, mail(5000+i, i%2 == 0), 99); o.Shared > 0 != (i%2 == 0) {
			wrong++
		}
	}

	if wrong > 5 {
		t.Errorf("%d of 100 wrong after it, want at most 5", wrong)
	}
}

// moved returns the largest change of any weight.
func moved(t *testing.T, before, after Stored) (most float64) {
	t.Helper()
	a, err := readModel(before.Head, before.Slots)
	if err != nil {
		t.Fatal(err)
	}

	b, err := readModel(after.Head, after.Slots)
	if err != nil {
		t.Fatal(err)
	}

	for i := range a.slots[:grams] {
		most = max(most, math.Abs(float64(a.slots[i].weight)-float64(b.slots[i].weight))/weightUnit)
	}
	return most
}

// TestModelsInMemoryAreBounded asks for more accounts than fit.
func TestModelsInMemoryAreBounded(t *testing.T) {
	f := newFakeLedger()
	c := NewClassifier(f)
	f.teach(Host, mail(1, true), true)
	f.teach(Host, mail(2, false), false)
	f.learnAll(t)

	for account := range int64(3 * MaxLoaded) {
		classify(t, c, mail(3, true), account)
	}

	if len(c.loaded) > MaxLoaded || c.loaded[Host] == nil {
		t.Errorf("%d models, the server's %v", len(c.loaded), c.loaded[Host])
	}

	reads := f.reads
	f.generation++ // something else changed
	classify(t, c, mail(3, true), 1)

	if f.reads != reads {
		t.Error("a model that did not change was read again")
	}
}

// TestDeliveredAndStoredLookTheSame checks that fields added after arrival do not change a message's
// features.
func TestDeliveredAndStoredLookTheSame(t *testing.T) {
	raw := "Received: from a by b; Mon, 2 Nov 2026 10:00:00 +0000\r\n" + mail(1, true)
	v := Verdict{Reasons: []Reason{{Name: "x", Points: 1}}}
	kept := "Received: from a by b; Mon, 2 Nov 2026 10:00:00 +0000\r\n" + Status([]Verdict{v}) + "Status: RO\r\n" + mail(1, true)

	a, err := FeaturesOf(Key{1}, []byte(raw))
	if err != nil {
		t.Fatal(err)
	}

	b, err := FeaturesOf(Key{1}, []byte(kept))
	if err != nil || !slices.Equal(a, b) || len(a) < 100 {
		t.Errorf("%d and %d features, %v, want the same, at least 100", len(a), len(b), err)
	}

	other, err := FeaturesOf(Key{2}, []byte(raw))
	if err != nil {
		t.Fatal(err)
	}

	same := 0
	for _, x := range other {
		if slices.Contains(a, x) {
			same++
		}
	}

	if same > len(a)/10 {
		t.Errorf("with another key %d of %d features are the same", same, len(a))
	}
}

func TestFeaturesRoundTrip(t *testing.T) {
	for _, f := range []Features{{}, {0}, {grams - 1}, {firstWays << tagBits}, {5, 1<<32 - 1, 3, 9, grams - 1, 0}} {
		got, err := readFeatures(f.Marshal())
		slices.Sort(f)
		if err != nil || !slices.Equal(got, f) {
			t.Errorf("%v comes back as %v, %v", f, got, err)
		}
	}

	for _, bad := range [][]byte{nil, {layout - 1}, {layout, 0x80}, {layout, 1, 0}, Features{grams}.Marshal(), Features{firstWays<<tagBits - 1}.Marshal(), {layout, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}} {
		if f, err := readFeatures(bad); err == nil {
			t.Errorf("%v is read as %v", bad, f)
		}
	}
}

func TestModelRoundTrip(t *testing.T) {
	var m Model
	for i := range 30 {
		f, err := FeaturesOf(Key{}, []byte(mail(i, i%2 == 0)))
		if err != nil {
			t.Fatal(err)
		}
		m.learn(f, i%2 == 0, rngFor(f))
	}

	m.settle()
	got, err := readModel(m.marshal(), m.marshalSlots())
	if err != nil || got.Head != m.Head || !slices.Equal(got.slots, m.slots) || got.binPoints != m.binPoints {
		t.Errorf("comes back different: %v", err)
	}

	head := m.marshal()
	head[0]++
	if _, err := readModel(head, m.marshalSlots()); err == nil {
		t.Error("of another layout")
	}
	if _, err := readModel(m.marshal(), nil); err == nil {
		t.Error("without slots")
	}
}

// TestProbabilisticCounters raises and lowers counters beyond their exact range.
func TestProbabilisticCounters(t *testing.T) {
	rng := newRNG(1)
	var c uint8
	for range 20_000 {
		c = stepCounter(c, 1, rng)
	}

	if n := occurrences[c]; n < 12_000 || n > 32_000 {
		t.Errorf("20,000 are counted as %v", n)
	}

	for range 19_990 {
		c = stepCounter(c, -1, rng)
	}

	if n := occurrences[c]; n > 12_000 {
		t.Errorf("10 are counted as %v, want at most 12_000", n)
	}
	if stepCounter(255, 1, rng) != 255 || stepCounter(0, -1, rng) != 0 {
		t.Error("counters wrap")
	}
}

// TestLessonsThatCannotBeLearned checks that unreadable lessons are dropped, and block no others.
func TestLessonsThatCannotBeLearned(t *testing.T) {
	f := newFakeLedger()
	f.lessons = []Lesson{{ID: 1, Account: 1, Message: 404}, {ID: 2, Account: 1, Features: []byte{99}}}
	f.teach(1, mail(1, true), true)
	f.learnAll(t)

	if f.models[1].Spam != 1 {
		t.Errorf("%d learned, want 1", f.models[1].Spam)
	}
}

func TestSummary(t *testing.T) {
	if s, err := Summarize(nil); err != nil || s != (Summary{}) {
		t.Errorf("%+v %v, want the zero Summary", s, err)
	}

	h := Head{Ham: 5000, Spam: 10}
	h.HamScores[bin(-3)], h.HamScores[bin(1)], h.SpamScores[bin(4)] = 995, 1, 10

	s, err := Summarize(h.marshal())
	if err != nil || s.Ham != 5000 || s.Floor >= Probability(1.1) {
		t.Errorf("%+v %v, want 5000 ham and a floor below 1.1 points", s, err)
	}

	h.HamScores[bin(6)] = 3 // more than one in a thousand
	if s, err = Summarize(h.marshal()); err != nil || s.Floor < Probability(3) {
		t.Errorf("wanted mail at 6 points, and from %v on mail is put aside", s.Floor)
	}
}

func FuzzFeatures(f *testing.F) {
	for _, seed := range []string{"", "a: b\r\n\r\nbody", mail(1, true), "Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\nContent-Type: text/html\r\n\r\n<a href=\"http://a.b.c/\">x</a>\r\n--x--",
		"Content-Type: text/html; charset=utf-16\r\nContent-Transfer-Encoding: base64\r\n\r\n////", "From: =?utf-8?q?=ff?= <a@b>, c@d\r\n://\r\n\r\nhttp://" + strings.Repeat("x.", 300)} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, raw []byte) {
		a, err := FeaturesOf(Key{3}, raw)
		if err != nil {
			t.Fatal(err)
		}

		b, err := FeaturesOf(Key{3}, raw)
		if err != nil || !slices.Equal(a, b) || len(a) > MaxFeatures {
			t.Fatalf("%d and %d features of the same message, %v", len(a), len(b), err)
		}

		sorted := slices.Clone(a)
		slices.Sort(sorted)
		if len(slices.Compact(sorted)) != len(a) {
			t.Fatal("a feature twice")
		}
		if back, err := readFeatures(a.Marshal()); err != nil || len(back) != len(a) {
			t.Fatalf("got %v, want as many features as were encoded", err)
		}
	})
}

func BenchmarkVerdict(b *testing.B) {
	f := newFakeLedger()
	for i := range 40 {
		f.teach(1, mail(i, i%2 == 0), i%2 == 0)
	}

	trainer := Trainer{Ledger: f, Logger: slog.New(slog.DiscardHandler)}
	for len(f.lessons) > 0 {
		if _, err := trainer.Step(b.Context(), trainBatch); err != nil {
			b.Fatal(err)
		}
	}

	c := NewClassifier(f)
	raw := mail(1, true)
	raw += strings.Repeat("The quick brown fox jumps over the lazy dog, again and again.\r\n", 75)
	for b.Loop() {
		v, err := c.Classify(b.Context(), asMessage(raw))
		if err != nil {
			b.Fatal(err)
		}
		if _, err := v(Recipient{Account: 1}); err != nil {
			b.Fatal(err)
		}
	}
}
