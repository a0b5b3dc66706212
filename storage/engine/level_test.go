package engine_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// released are the kinds of command of released versions, by their levels. They are part of the
// log's format.
var released = map[int][]uint16{
	1: {1, 2, 3, 4, 5, 6, 7, 8, 9, 16, 17, 18, 19, 32, 33, 34, 35, 36, 37, 38, 48, 49, 50, 64, 65,
		66, 67, 68},
	2: {20, 21, 22, 39, 69, 80, 81, 82, 83, 84, 85, 86, 87, 88, 89, 90, 96, 97, 98, 99, 100, 101,
		102, 103, 104, 105, 106, 107, 108, 109, 110, 128, 129, 130, 131, 132, 133, 134, 135, 144,
		145, 146, 160, 161, 162, 176, 177, 178, 179, 184, 185, 186, 187},
	3: {23, 91, 92, 93, 112, 113, 114, 115, 120, 121, 122, 123, 124, 125, 126, 127, 136, 150, 151,
		163, 164, 165, 166, 167, 170, 171, 172, 173, 174, 175, 188},
	4: {208, 224},
	5: {230, 231, 232, 245, 246, 247, 250, 251},
	6: {270, 271, 272, 273, 274, 275, 276, 277, 300, 301, 320, 321, 322, 323, 324, 325, 326,
		327, 350, 351, 352, 353, 354, 355, 356, 357, 358, 359, 360, 361, 380, 381, 382, 383,
		384, 400, 401, 402, 405, 406, 407, 408, 410, 411, 412, 413, 414, 415, 420, 421, 422, 423},
	8: {430, 431, 432},
	9: {465, 470, 471, 472, 473, 474, 475, 480, 481, 482, 490, 510, 511, 512, 513, 514, 515,
		516, 517, 520, 521, 522, 530, 531, 532, 533, 540, 550, 551, 552},
	10: {600, 601, 602, 620, 621, 630, 631, 632, 633, 634, 635, 636, 637, 638, 639, 640, 650,
		651, 652, 653, 654, 655, 656, 657, 658, 659, 660, 670, 671, 672, 673, 674, 680, 681, 682},
	11: {730, 731},
	12: {760, 761, 790, 791, 800, 810, 811, 812, 840, 880, 881, 882, 883},
	13: {900},
	14: {910, 911, 920, 921, 930, 931, 932, 933},
	15: {980, 981, 982, 1000, 1001, 1002, 1003, 1004},
	16: {1020, 1021, 1022, 1023},
	17: {1040, 1041, 1080, 1081},
	18: {1120, 1121, 1122, 1123, 1124, 1125},
	19: {1160, 1200, 1201, 1220, 1221, 1222, 1223, 1240, 1241, 1242},
	20: {1370},
}

func TestLevels(t *testing.T) {
	kinds := maps.Clone(storagetest.NewFixture(t).Engine().Commands())
	for k, c := range kinds {
		l := c.Levels()
		if len(l) == 0 || !slices.IsSorted(l) || len(l) > 1 && l[1] == l[0] ||
			slices.Max(l) > engine.Level {
			t.Fatalf("kind %d: layouts of levels %v, want ascending levels up to engine.Level", k, l)
		}
	}

	for level, list := range released {
		for _, k := range list {
			if c := kinds[k]; c == nil || c.Levels()[0] != level {
				t.Errorf("kind %d is gone, or not of level %d", k, level)
			}
			delete(kinds, k)
		}
	}

	for k, c := range kinds {
		if level := c.Levels()[0]; released[level] != nil {
			t.Errorf("kind %d is new, and of the released level %d", k, level)
		}
	}
}

func TestLevelIsRaisedByACommand(t *testing.T) {
	ctx := context.Background()
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer func() { f.Store.Close() }()

	if f.Level() != engine.FirstLevel {
		t.Fatalf("a new state has level %d, want %v", f.Level(), engine.FirstLevel)
	}

	f.AddAccount("ann@example.org") // of the first level
	f.Must(f.RaiseLevel(ctx, engine.Level))
	f.Must(f.RaiseLevel(ctx, engine.FirstLevel)) // is never lowered

	if f.Level() != engine.Level {
		t.Fatalf("level %d after it was raised, want %v", f.Level(), engine.Level)
	}
	if sum := f.Sound(); f.Replayed(3).Sum != sum.Sum {
		t.Fatal("the level replays differently")
	}

	f.Must(f.Store.Close())
	g := storagetest.OpenFixture(t, f.Dir)
	f.Store = g.Store

	if g.Level() != engine.Level {
		t.Fatalf("level %d after a restart, want %v", g.Level(), engine.Level)
	}
}

func TestNewerCommandsAreRefused(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	f.SetLevel(engine.FirstLevel)
	f.SetLaggards(func(context.Context) string { return "n2 runs 0.0.1" })
	before := f.Machine().Applied()

	_, err := f.Engine().Propose(ctx, f.Engine().Commands()[kindAnnotate], nil, struct{}{}, nil)
	if engine.KindOf(err) != engine.KindUnavailable ||
		!strings.Contains(err.Error(), "upgrade all nodes: n2 runs 0.0.1") {
		t.Errorf("a kind of the next level: %v, want KindUnavailable with the name of the older node", err)
	}
	if f.Machine().Applied() != before {
		t.Error("the refused command reached the log")
	}
}

// TestNewerCommandStops has the machine meet what it does not know: it stops there, and says that
// this node needs an upgrade.
func TestNewerCommandStops(t *testing.T) {
	for _, c := range []struct {
		name string
		kind uint16
		edit func(data []byte)
		body any
	}{
		{"kind", 199, nil, struct{}{}},
		{"layout", kindCreateDomain, func(data []byte) { data[2] = 9 }, struct{}{}},
		{"level", kindRaiseLevel, nil, engine.RaiseLevel{engine.Level + 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := storagetest.NewFixture(t)
			data, err := engine.EncodeCommand(c.kind, nil, 0, c.body)
			f.Must(err)

			if c.edit != nil {
				c.edit(data)
			}

			before := f.Machine().Applied()
			if _, err := f.Machine().Apply(
				[]engine.Entry{{Index: before + 1, Term: 1, Data: data}}); err == nil ||
				!strings.Contains(err.Error(), "upgrade this node") {
				t.Errorf("applied: %v, want an error that asks for an upgrade", err)
			}
			if f.Machine().Applied() != before || f.Level() != engine.Level {
				t.Error("something was applied")
			}
		})
	}
}

// TestOpenRefusesAHigherLevel is a node that was put back to an older release.
func TestOpenRefusesAHigherLevel(t *testing.T) {
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	f.Must(f.SetSetting(context.Background(), engine.SettingLevel, []byte("99")))
	f.Must(f.Store.Close())

	if s, err := storage.Open(storage.Config{Dir: f.Dir}); err == nil ||
		!strings.Contains(err.Error(), "run the newer release") {
		s.Close()
		t.Fatalf("Open = %v, want an error that names a newer release", err)
	}
}

// TestEarlierLevel checks that at the first feature level this release applies commands as the first one did.
func TestEarlierLevel(t *testing.T) {
	ctx := context.Background()
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer f.Store.Close()

	a := f.AddAccount("ann@example.org")
	f.Must(f.SetPassword(ctx, a.Address, storage.Verifier{Salt: []byte("s"), Iterations: 4096,
		StoredKey: []byte("k"), ServerKey: []byte("v")}))
	f.MustDeliver([]byte("References: <a@b>\r\nSubject: s\r\n\r\nx"), a)

	b := f.Inbox(a)
	if items := f.AllItems(b, storage.FieldThread); items[0].Thread.Known {
		t.Error("a thread was kept")
	}
	if _, err := f.StoreFlags(ctx, b.ID,
		storage.FlagChange{UIDs: []storage.Range{{First: 1, Last: 1}}, Op: storage.FlagsAdd,
			Flags: storage.FlagSeen}); err != nil {
		t.Error(err)
	}

	for _, name := range []string{"Work", "Work/2026"} {
		if _, err := f.CreateMailbox(ctx, a.ID, name, ""); err != nil {
			t.Fatal(err)
		}
	}

	if err := f.DeleteMailbox(ctx, a.ID, "Work"); engine.KindOf(err) != engine.KindHasChildren {
		t.Errorf("a mailbox with others below it: %v, want kind %v", err, engine.KindHasChildren)
	}
}
