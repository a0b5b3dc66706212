package envelope

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestKeeperAddress(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	s := SRS{Key: func(context.Context) ([]byte, error) { return []byte("key"), nil }, Now: func() time.Time { return now }}
	local, err := s.KeeperAddress(t.Context(), 4711)
	if err != nil {
		t.Fatal(err)
	}

	check := func(local string, want int64, wantErr error) {
		if got, err := s.Keeper(t.Context(), local); got != want || err != wantErr {
			t.Errorf("%s: got %d, %v; want %d, %v", local, got, err, want, wantErr)
		}
	}
	check(strings.ToUpper(local), 4711, nil)
	check(local+"0", 0, ErrNotRewritten)
	check("kept=", 0, ErrNotRewritten)

	now = now.Add((srsDays + 1) * day)
	check(local, 0, ErrExpired)
}
