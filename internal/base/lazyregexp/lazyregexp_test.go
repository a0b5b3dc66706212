package lazyregexp

import "testing"

func TestCompilesOnce(t *testing.T) {
	r := New(`a+`)
	first := r.Compiled()
	if got := r.FindString("baac"); got != "aa" || r.Compiled() != first {
		t.Errorf("found %q; compiled again: %v", got, r.Compiled() != first)
	}
}

func TestInvalidPatternFailsTests(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("New accepted an invalid pattern")
		}
	}()
	New(`(`)
}
