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
		if got, sender, err := s.Keeper(t.Context(), local); got != want || !sender.IsNull() || err != wantErr {
			t.Errorf("%s: got %d, %q, %v; want %d, no sender, %v", local, got, sender, err, want, wantErr)
		}
	}
	check(strings.ToUpper(local), 4711, nil)
	check(local+"0", 0, ErrNotRewritten)
	check("kept=", 0, ErrNotRewritten)

	pat := Path{Local: "Pat=x", Domain: "far.example"}
	answer, err := s.AnswerAddress(t.Context(), 4711, pat)
	if err != nil {
		t.Fatal(err)
	}
	if got, sender, err := s.Keeper(t.Context(), answer); got != 4711 || sender != pat || err != nil {
		t.Errorf("%s: got %d, %q, %v; want 4711 and %q", answer, got, sender, err, pat)
	}
	for _, address := range []string{"scan@[192.0.2.1]", `"a b"@far.example`, "jörg@far.example", strings.Repeat("a", 40) + "@far.example"} {
		sender, _ := ParseAddress(address)
		if got, err := s.AnswerAddress(t.Context(), 4711, sender); got != local || sender.IsNull() || err != nil {
			t.Errorf("%s: got %s, %v; want %s", address, got, err, local)
		}
	}
	check(local+"=far.example=pat", 0, ErrNotRewritten)
	check(strings.Replace(answer, "Pat", "Sam", 1), 0, ErrNotRewritten)

	now = now.Add((srsDays + 1) * day)
	check(local, 0, ErrExpired)
}
