package spam_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

// waiting writes the lessons that wait: message, label, source.
func waiting(f *storagetest.Fixture) string {
	f.T.Helper()
	lessons, err := f.Lessons(context.Background(), 1000)
	f.Must(err)
	var out []string
	for _, l := range lessons {
		label := "ham"
		if l.Unwanted {
			label = "spam"
		}
		out = append(out, fmt.Sprint(label, " ", l.Source))
	}
	return fmt.Sprint(out)
}

func findMailbox(f *storagetest.Fixture, a storage.Account, name string) storage.Mailbox {
	f.T.Helper()
	m, err := f.Mailbox(context.Background(), a.ID, name)
	f.Must(err)
	return m
}

// TestMovesTeach holds what is learned of what users do with messages.
func TestMovesTeach(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	in, junk, archive, trash := f.Inbox(ann), findMailbox(f, ann, "Junk"),
		findMailbox(f, ann, "Archive"), findMailbox(f, ann, "Trash")
	flag := func(m storage.Mailbox, op storage.FlagOp, flags storage.Flags,
		keywords ...string) func() {
		return func() {
			_, err := f.StoreFlags(ctx, m.ID,
				storage.FlagChange{UIDs: []storage.Range{{First: 1, Last: 1<<32 - 1}}, Op: op,
					Flags: flags, Keywords: keywords})
			f.Must(err)
		}
	}
	transfer := func(move bool, from, to storage.Mailbox) func() {
		return func() {
			do := f.Copy
			if move {
				do = f.Move
			}
			_, err := do(ctx, from.ID, []storage.Range{{First: 1, Last: 1<<32 - 1}}, to.ID)
			f.Must(err)
		}
	}
	for _, c := range []struct {
		name string
		in   storage.Mailbox // where a message is
		do   func()
		want string
	}{
		{"moved into Junk", in, transfer(true, in, junk), "[spam moved]"},
		{"copied into Junk", archive, transfer(false, archive, junk), "[spam moved]"},
		{"moved out of Junk", junk, transfer(true, junk, in), "[ham moved]"},
		{"out of Junk into Trash", junk, transfer(true, junk, trash), "[]"},
		{"moved elsewhere", in, transfer(true, in, archive), "[]"},
		{"into the Junk of another", in, transfer(true, in, findMailbox(f, bob, "Junk")), "[]"},
		{"$Junk", in, flag(in, storage.FlagsAdd, 0, "$junk"), "[spam keyword]"},
		{"Thunderbird's word", in, flag(in, storage.FlagsReplace, 0, "NonJunk"), "[ham keyword]"},
		{"both words", in, flag(in, storage.FlagsAdd, 0, "$Junk", "$NotJunk"), "[]"},
		{"the word is taken away", in, flag(in, storage.FlagsRemove, 0, "$Junk"), "[]"},
		{"answered", in, flag(in, storage.FlagsAdd, storage.FlagAnswered), "[ham answered]"},
		{"answered in Junk", junk, flag(junk, storage.FlagsAdd, storage.FlagAnswered), "[]"},
		{"read", in, flag(in, storage.FlagsAdd, storage.FlagSeen), "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, m := range []storage.Mailbox{in, junk, archive, trash} {
				_, err := f.StoreFlags(ctx, m.ID,
					storage.FlagChange{UIDs: []storage.Range{{First: 1, Last: 1<<32 - 1}},
						Op: storage.FlagsAdd, Flags: storage.FlagDeleted})
				f.Must(err)
				_, err = f.Expunge(ctx, m.ID, nil)
				f.Must(err)
			}
			lessons, err := f.Lessons(ctx, 1000)
			f.Must(err)
			done := spam.Training{}
			for _, l := range lessons {
				done.Done = append(done.Done, l.ID)
			}
			f.Must(f.Train(ctx, done))
			f.MustAppend(c.in, []byte("Subject: "+c.name+"\r\n\r\n"), 0)
			c.do()
			if got := waiting(f); got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
	f.MustAppend(archive, []byte("Subject: marked once\r\n\r\n"), 0, "$Junk")
	before := waiting(f)
	flag(archive, storage.FlagsAdd, 0, "$Junk")()
	if waiting(f) != before {
		t.Error("what was marked before teaches nothing new")
	}
	f.Sound()
}

func TestMovesTeachNothingOnAnOlderLevel(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.MustAppend(f.Inbox(ann), []byte("Subject: x\r\n\r\n"), 0)
	f.SetLevel(2)
	_, err := f.Move(context.Background(), f.Inbox(ann).ID, []storage.Range{{First: 1, Last: 1}},
		findMailbox(f, ann, "Junk").ID)
	f.Must(err)
	if got := waiting(f); got != "[]" {
		t.Error(got)
	}
}

func TestLessonsAreBounded(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	hash := make([]byte, spam.SpamHashSize)
	lesson := spam.SpamLesson{Account: ann.ID, Hash: hash, Source: spam.LessonCommand,
		Features: []byte{1}}
	for _, bad := range []spam.SpamLesson{{Hash: hash[1:]},
		{Hash: hash, Features: make([]byte, spam.MaxLessonFeatures+1)}} {
		if err := f.AddLessons(ctx,
			[]spam.SpamLesson{bad}); storage.KindOf(err) != storage.KindTooLarge {
			t.Errorf("%d bytes of hash, %d of features: %v", len(bad.Hash), len(bad.Features), err)
		}
	}
	f.Must(f.AddLessons(ctx, slices.Repeat([]spam.SpamLesson{lesson}, spam.MaxWaitingLessons+1)))
	f.Must(f.AddLessons(ctx,
		[]spam.SpamLesson{{Account: 12345, Hash: hash, Source: spam.LessonCommand}}))
	if n := f.Count("SELECT count(*) FROM spam_lesson"); n != spam.MaxWaitingLessons {
		t.Errorf("%d lessons wait", n)
	}
	if err := f.Engine().Decide(ctx, spam.KindAddLessons, slices.Repeat([]spam.SpamLesson{lesson},
		spam.MaxLessonBatch+1)); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("more than a batch: %v", err)
	}
	f.Must(f.RemoveAccount(ctx, ann.Address))
	if n := f.Count("SELECT count(*) FROM spam_lesson"); n != 0 {
		t.Errorf("%d lessons of nobody", n)
	}
}

// someModel is a model with random slots.
func someModel(account int64, random *rand.Rand, from spam.SpamModel) spam.SpamModel {
	m := spam.SpamModel{Account: account, Ham: from.Ham + 1, Spam: from.Spam + 2,
		Head: []byte{byte(random.IntN(256))}, Slots: make([]byte, spam.SpamSlots*spam.SpamSlotSize)}
	copy(m.Slots, from.Slots)
	for range 3000 {
		m.Slots[random.IntN(len(m.Slots))] = byte(random.IntN(256))
	}
	return m
}

// TestModelsAreKept has models change until their changes were written into the pages, and
// compares.
func TestModelsAreKept(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	random := rand.New(rand.NewPCG(1, 2))
	models := map[int64]spam.SpamModel{0: {}, ann.ID: {}}
	folded := false
	for range 40 {
		var training spam.Training
		for account, before := range models {
			after := someModel(account, random, before)
			training.Change(before, after)
			models[account] = after
		}
		f.Must(f.Train(ctx, training))
		folded = folded || f.Count("SELECT count(*) FROM spam_delta") == 0
	}
	if f.Count("SELECT count(*) FROM spam_page") == 0 {
		t.Error("nothing was written into pages")
	}
	for account, want := range models {
		got, err := f.SpamModel(ctx, account)
		f.Must(err)
		if !bytes.Equal(got.Slots, want.Slots) || got.Ham != want.Ham || got.Spam != want.Spam ||
			!bytes.Equal(got.Head, want.Head) || got.Version == 0 {
			t.Errorf("the model of %d is another", account)
		}
	}
	if sum := f.Sound(); f.Replayed(7).Sum != sum.Sum {
		t.Error("models replay differently")
	}
	f.Must(f.RemoveAccount(ctx, ann.Address))
	f.ExpireRemovals()
	f.Must(f.ForgetSpamModel(ctx, ""))
	if n := f.Count("SELECT (SELECT count(*) FROM spam_page) + (SELECT count(*) FROM spam_delta) " +
		"+ (SELECT count(*) FROM spam_model)"); n != 0 {
		t.Errorf("%d rows are left of models that are gone", n)
	}
}

// TestModelsBeginAnewWithTheirLevel raises a state that learned by models of before: they go, and
// the messages that are still here are queued again, as what was said last.
func TestModelsBeginAnewWithTheirLevel(t *testing.T) {
	ctx := context.Background()
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer func() { f.Store.Close() }()
	f.Must(f.RaiseLevel(ctx, 3))
	ann := f.AddAccount("ann@example.org")
	inbox := f.Inbox(ann)
	f.MustAppend(inbox, []byte("Subject: one\r\n\r\none\r\n"), 0)
	f.MustAppend(inbox, []byte("Subject: two\r\n\r\ntwo\r\n"), 0)
	f.TeachSpam(inbox, 2)
	lessons, err := f.Lessons(ctx, 10)
	f.Must(err)
	var training spam.Training
	for _, l := range lessons {
		training.Done = append(training.Done, l.ID)
		training.Labels = append(training.Labels, spam.LearnedItem{Account: ann.ID, Hash: l.Hash,
			Unwanted: true, Shared: true, Charged: true})
	}
	// gone since
	training.Labels = append(training.Labels,
		spam.LearnedItem{Account: ann.ID, Hash: make([]byte, spam.SpamHashSize)})
	training.Change(spam.SpamModel{},
		someModel(ann.ID, rand.New(rand.NewPCG(1, 2)), spam.SpamModel{}))
	f.Must(f.Train(ctx, training))
	generation := f.SpamGeneration()

	f.Must(f.RaiseLevel(ctx, 4))
	if v, err := f.SpamModelVersion(ctx, ann.ID); v != 0 || err != nil ||
		f.SpamGeneration() == generation {
		t.Errorf("the model of before has version %d, %v", v, err)
	}
	again, err := f.Lessons(ctx, 10)
	f.Must(err)
	if len(again) != 2 {
		t.Fatalf("%d lessons wait, want 2", len(again))
	}
	for i, l := range again {
		if l.Message != lessons[i].Message || !l.Unwanted || l.Before != spam.LearnedNot ||
			l.Source != spam.LessonAgain || !bytes.Equal(l.Hash, lessons[i].Hash) {
			t.Errorf("lesson %d: %+v", i, l)
		}
	}
	if sum := f.Sound(); f.Replayed(3).Sum != sum.Sum {
		t.Error("the level replays differently")
	}
}

func TestDeltasSaturate(t *testing.T) {
	slots := make([]byte, spam.SpamSlots*spam.SpamSlotSize)
	top := slices.Clone(slots)
	copy(top[len(top)-spam.SpamSlotSize:], []byte{0xff, 0x7f, 255, 255})
	up := spam.SpamDelta(nil, top)
	for range 2 {
		if err := spam.AddSpamDelta(slots, up, nil); err != nil || !bytes.Equal(slots, top) {
			t.Fatalf("%v %v", err, slots[len(slots)-spam.SpamSlotSize:])
		}
	}
	down := spam.SpamDelta(top, make([]byte, len(top)))
	for range 4 {
		if err := spam.AddSpamDelta(slots, down, nil); err != nil {
			t.Fatal(err)
		}
	}
	if got := slots[len(slots)-spam.SpamSlotSize:]; !bytes.Equal(got, []byte{0x00, 0x80, 0, 0}) {
		t.Errorf("%v", got)
	}
}

func FuzzSpamDelta(f *testing.F) {
	f.Add([]byte{1, 2, 3, 4})
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Add([]byte{0x80, 0x80, 0x10, 2, 2, 2})
	slots := make([]byte, spam.SpamSlots*spam.SpamSlotSize)
	f.Fuzz(func(t *testing.T, delta []byte) {
		if err := spam.AddSpamDelta(slots, delta,
			make([]bool, spam.SpamSlots/spam.SpamPageSlots)); err != nil &&
			err != spam.ErrSpamDelta {
			t.Fatal(err)
		}
	})
}

func TestTrainingIsOnce(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	hash := bytes.Repeat([]byte{7}, spam.SpamHashSize)
	f.Must(
		f.AddLessons(ctx,
			[]spam.SpamLesson{{Account: ann.ID, Hash: hash, Unwanted: true,
				Source: spam.LessonCommand, Features: []byte("f")}}))
	lessons, err := f.Lessons(ctx, 10)
	f.Must(err)
	training := spam.Training{Done: []int64{lessons[0].ID},
		Labels: []spam.LearnedItem{{Account: ann.ID, Hash: hash, Unwanted: true, Shared: true}}}
	f.Must(f.Train(ctx, training))
	if err := f.Train(ctx, training); storage.KindOf(err) != storage.KindExists {
		t.Errorf("the same lesson again: %v", err)
	}
	f.Must(f.AddLessons(ctx,
		[]spam.SpamLesson{{Account: ann.ID, Hash: hash, Source: spam.LessonCommand}}))
	if lessons, err = f.Lessons(ctx, 10); err != nil || len(lessons) != 1 ||
		lessons[0].Before != spam.LearnedSpam || !lessons[0].Shared {
		t.Errorf("%+v %v", lessons, err)
	}
	for _, bad := range [][]byte{{1}, {0, 0, 0, 0}, make([]byte, spam.MaxSpamDelta+1)} {
		if err := f.Train(ctx,
			spam.Training{Models: []spam.ModelChange{{Delta: bad}}}); err == nil {
			t.Errorf("%d bytes were taken", len(bad))
		}
	}
}

// TestShare has one account teach the host as much as it may, and a little more later.
func TestShare(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	teach := func(n int) error {
		labels := make([]spam.LearnedItem, n)
		for i := range labels {
			labels[i] = spam.LearnedItem{Account: ann.ID, Hash: fmt.Appendf(nil, "%016d", i),
				Shared: true, Charged: true}
		}
		return f.Train(ctx, spam.Training{Labels: labels})
	}
	left := func() int64 {
		t.Helper()
		n, err := f.SpamShareOf(ctx, ann.ID)
		f.Must(err)
		return n
	}
	for range spam.SpamShare / 50 {
		f.Must(teach(50))
	}
	if err := teach(1); storage.KindOf(err) != storage.KindTooLarge || left() != 0 {
		t.Errorf("more than its share: %v, %d left", err, left())
	}
	f.Clock.Advance(24 * time.Hour)
	if left() != spam.SpamShareDay {
		t.Errorf("%d left after a day", left())
	}
	f.Clock.Advance(365 * 24 * time.Hour)
	if left() != spam.SpamShare {
		t.Errorf("%d left after a year", left())
	}
}

// TestKeptMailIsWanted has read mail learned that stayed for a day, while more unwanted than wanted
// mail was taught.
func TestKeptMailIsWanted(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.MustAppend(f.Inbox(ann), []byte("Subject: read\r\n\r\n"), storage.FlagSeen)
	f.MustAppend(f.Inbox(ann), []byte("Subject: unread\r\n\r\n"), 0)
	f.MustAppend(f.Inbox(ann), []byte("Subject: to go\r\n\r\n"),
		storage.FlagSeen|storage.FlagDeleted)
	f.MustAppend(f.Inbox(bob), []byte("Subject: read by bob\r\n\r\n"), storage.FlagSeen)
	kept := func() int {
		t.Helper()
		n, err := f.LearnKept(ctx)
		f.Must(err)
		return n
	}
	f.Clock.Advance(spam.KeptAfter / 2)
	f.MustAppend(f.Inbox(ann), []byte("Subject: read lately\r\n\r\n"), storage.FlagSeen)
	f.Clock.Advance(spam.KeptAfter/2 + time.Second)
	if n := kept(); n != 0 {
		t.Errorf("%d lessons of who taught nothing", n)
	}
	taught := func(ham, junk int64) {
		var training spam.Training
		training.Change(spam.SpamModel{}, spam.SpamModel{Account: ann.ID, Ham: ham, Spam: junk,
			Slots: make([]byte, spam.SpamSlots*spam.SpamSlotSize)})
		f.Must(f.Train(ctx, training))
	}
	taught(60, 60)
	if n := kept(); n != 0 {
		t.Errorf("%d lessons of who taught as much of either kind", n)
	}
	taught(5, 1)
	if n := kept(); n != 1 || waiting(f) != "[ham kept]" {
		t.Errorf("%d lessons: %s", n, waiting(f))
	}
	if n := kept(); n != 0 {
		t.Errorf("%d more, while one waits", n)
	}
	lessons, err := f.Lessons(ctx, 10)
	f.Must(err)
	f.Must(
		f.Train(ctx, spam.Training{Done: []int64{lessons[0].ID},
			Labels: []spam.LearnedItem{{Account: ann.ID, Hash: lessons[0].Hash}}}))
	if n := kept(); n != 0 {
		t.Errorf("%d lessons of what was learned", n)
	}
}
