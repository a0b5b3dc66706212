package routine

import "testing"

func TestSpacesDoNotChangeAType(t *testing.T) {
	for spaced, name := range map[string]string{"bit ( 4 )": "bit(4)", "int [ ]": "int[]", "varchar (3\n) []": "varchar(3)[]"} {
		if got, want := builtinType(spaced), builtinType(name); got != want || !got.Known() {
			t.Errorf("%q: got the type %q, want %q", spaced, got, want)
		}
	}
}
