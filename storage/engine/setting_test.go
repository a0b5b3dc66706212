package engine_test

import (
	"bytes"
	"context"
	"testing"

	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

func TestSettings(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	if _, err := f.Setting(ctx, "a"); engine.KindOf(err) != engine.KindNotFound || err == nil {
		t.Fatalf("a setting that was never made: %v, want KindNotFound", err)
	}

	f.Must(f.SetSetting(ctx, "a", []byte("1")))
	f.Must(f.SetSetting(ctx, "a", bytes.Repeat([]byte("2"), engine.MaxSettingValue)))
	if v, err := f.Setting(ctx, "a"); err != nil || len(v) != engine.MaxSettingValue {
		t.Fatalf("%d bytes, %v, want %v", len(v), err, engine.MaxSettingValue)
	}
	if err := f.SetSetting(ctx, "a", make([]byte, engine.MaxSettingValue+1)); engine.KindOf(err) != engine.KindTooLarge {
		t.Fatalf("too large: %v, want KindTooLarge", err)
	}
	if f.Replayed(1).Sum != f.Sound().Sum {
		t.Fatal("replays differently")
	}
}
