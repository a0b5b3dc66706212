package claim

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"testing"
)

type memoryPlace map[Token]bool

func (p memoryPlace) List(context.Context) ([]Token, error) { return slices.Collect(maps.Keys(p)), nil }

func (p memoryPlace) Put(_ context.Context, t Token) error {
	p[t] = true
	return nil
}

func (p memoryPlace) Delete(_ context.Context, t Token) error {
	delete(p, t)
	return nil
}

type server struct {
	*testing.T
	Writer
	node     string
	settings map[string][]byte
}

func newServer(t *testing.T, p Place) server {
	s := server{T: t, node: "n1", settings: map[string][]byte{}}
	s.finds(p, Look, 0)
	return s
}

func (server) ReadBarrier(context.Context) error { return nil }

func (s server) LoadSetting(_ context.Context, name string, value any) error {
	if s.settings[name] == nil {
		return nil
	}
	return json.Unmarshal(s.settings[name], value)
}

func (s server) SaveSetting(_ context.Context, name string, value any) (err error) {
	s.settings[name], err = json.Marshal(value)
	return err
}

func (s server) clone() server {
	s.settings = maps.Clone(s.settings)
	return s
}

func (s server) judge(ctx context.Context, found []Token, mode Mode) (Verdict, error) {
	l := NewLedger(s, "test", s.node)
	v, err := l.Sort(ctx, s.Writer, found)
	if err != nil {
		return v, err
	}
	return l.Issue(ctx, s.Writer, v, mode)
}

func (s server) finds(p Place, mode Mode, rivals int) {
	s.Helper()
	if v, err := Assert(s.Context(), p, s.judge, mode); err != nil || len(v.Own) != 1 || len(v.Rivals) != rivals {
		s.Fatalf("%+v, %v; want %d rivals", v, err, rivals)
	}
}

func TestClonesNoticeEachOther(t *testing.T) {
	for _, lead := range []int{1, 2 * remembered} {
		p := memoryPlace{}
		a := newServer(t, p)
		b := a.clone()
		for range lead {
			a.finds(p, Renew, 0)
		}
		b.finds(p, Look, 1)
		for range 2 * remembered { // time alone settles nothing
			a.finds(p, Renew, 1)
		}
		a.finds(p, Evict, 0)
		b.finds(p, Look, 1) // it still runs
		a.finds(p, Look, 1)
	}
}

func TestOneWriterIsNotItsOwnRival(t *testing.T) {
	p, other := memoryPlace{}, memoryPlace{}
	a := newServer(t, p)
	for range 2 * remembered { // the disks were swapped
		a.finds(other, Renew, 0)
	}
	a.finds(p, Look, 0)

	late, _ := a.judge(t.Context(), nil, Renew)
	a.node = "n2"
	a.finds(p, Renew, 0)
	p[late.Next] = true // the deposed leader's request arrives
	a.finds(p, Renew, 0)
}

func TestRestoredServerSucceeds(t *testing.T) {
	p := memoryPlace{}
	original := newServer(t, p)
	restored := original.clone()
	restored.Epoch++
	original.finds(p, Renew, 0)
	restored.finds(p, Look, 0)
	original.finds(p, Look, 1) // it was not dead after all
	restored.finds(p, Look, 1)
}

func FuzzParse(f *testing.F) {
	f.Add(Token{Writer{1, "a-b"}, 2, Nonce(), "manual-1a"}.String())
	f.Fuzz(func(t *testing.T, name string) {
		if token, ok := Parse(name); ok && token.String() != name {
			t.Errorf("%q becomes %q", name, token)
		}
	})
}
