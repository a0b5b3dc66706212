package jsonstream

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

// FuzzWrite compares the meaning of the output with that of encoding/json.
func FuzzWrite(f *testing.F) {
	for _, s := range []string{"", "<a>\x00\"", "ä€😀\xf0\x9f", "\xe2\xe2\x82\xac", strings.Repeat("€", piece)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		decode := func(data []byte, err error) (v any) {
			if err := errors.Join(err, json.Unmarshal(data, &v)); err != nil {
				t.Fatal(err)
			}
			return v
		}
		plain := map[string]any{s: []any{s, 1, nil, []any(nil), []any{}, map[string]any(nil)}, "b": []string{s}}
		text := Text(func() io.Reader { return iotest.OneByteReader(strings.NewReader(s)) })
		got := decode(Marshal([]any{plain, text}))
		if want := decode(json.Marshal([]any{plain, s})); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestFailureLeavesInvalidJSON(t *testing.T) {
	data, err := Marshal([]any{1, Text(func() io.Reader { return iotest.ErrReader(io.ErrClosedPipe) }), 2})
	if err != io.ErrClosedPipe || json.Valid(data) {
		t.Errorf("%s, %v", data, err)
	}
}
