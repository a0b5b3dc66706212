package hstore

import (
	"maps"
	"strconv"
	"strings"
	"testing"
)

func FuzzFormats(f *testing.F) {
	for _, seed := range []string{"", `a=>1, "b \"c"=>NULL, ""=>"NULL"`, `a=>\`, `"a`, "\x00\x00\x00\x01\xff\xff\xff\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		if text, err := Text([]byte(input)); err == nil && Parse(text).String() != text {
			t.Errorf("%q is not a stored form", text)
		}
		data, err := Binary(input)
		if err != nil {
			return
		}
		if text, err := Text(data); err != nil || !maps.Equal(Parse(text), Parse(input)) {
			t.Errorf("%q became %q: %v", input, text, err)
		}
		if _, err := Text(data[:len(data)-1]); err == nil {
			t.Errorf("%q was accepted without its last byte", data)
		}
	})
}

func TestKeysAreLimited(t *testing.T) {
	var text strings.Builder
	for i := range MaxPairs + 1 {
		text.WriteString(strconv.Itoa(i) + "=>1,")
	}
	if _, err := Binary(text.String()); err == nil || !strings.Contains(err.Error(), "at most") {
		t.Errorf("too many keys gave %v", err)
	}
}
