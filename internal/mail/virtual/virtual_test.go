package virtual

import (
	"fmt"
	"strings"
	"testing"
)

const table = "\ufeff# staff\r\na@x.test\tb@x.test,c@x.test ,\r\n  # between\r\n\r\n\td@x.test\r\n@y.test @x.test\r\nalone\n" +
	`list : ann, "|/bin/list post", |/bin/log it` + "\nroot:bob senders=local"

func TestRead(t *testing.T) {
	entries, err := Read(strings.NewReader(table), "")
	want := "[{2 a@x.test [b@x.test c@x.test d@x.test] false } {6 @y.test [@x.test] false } {7 alone [] false } " +
		`{8 list [ann "|/bin/list post" |/bin/log it] true } {9 root [bob] true local}]`
	if got := fmt.Sprint(entries); err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(table)
	f.Fuzz(func(t *testing.T, text string) {
		entries, _ := Read(strings.NewReader(text), "")
		for i, e := range entries {
			if e.Key == "" || i > 0 && e.Line <= entries[i-1].Line {
				t.Errorf("entry %d is %+v", i, e)
			}
		}
	})
}
