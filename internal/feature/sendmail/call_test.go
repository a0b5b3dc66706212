package sendmail

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
)

func read(line, input string) (Call, []byte, error) {
	c, err := Parse(strings.Split(line, "|"))
	if err != nil {
		return c, nil, err
	}

	content, err := c.Read(strings.NewReader(input))
	return c, content, err
}

func TestCommandLines(t *testing.T) {
	for _, c := range []struct{ line, input, want string }{
		{"-FCronDaemon|-i|-B8BITMIME|-oem|root,ann", "a\n.\nb", `[root ann] "" "CronDaemon" "a\r\n.\r\nb\r\n"`},
		{"root|-f|x@example.org", "a\r\n.\r\nb", `[root] "x@example.org" "" "a\r\n"`},
		{"-oi|--|-x@example.org", ".", `[-x@example.org] "" "" ".\r\n"`},
		{"-ti|c", "To: \"Doe, A\" <a@x>\nBcc:\n b@x\n\nCc: d@x", `[c a@x b@x]`},
		{"-t", "To: a@x\nResent-To: b@x\n", `[b@x]`},
		{"-t", "To: undisclosed-recipients:;\n", "65"},
		{"-i", "To: a@x\n", "64"},
		{"-bs", "", "64"},
		{"-q|root", "", "64"},
		{"root|-f", "", "64"},
	} {
		call, content, err := read(c.line, c.input)
		got := fmt.Sprintf("%v %q %q %q", call.To, call.From, call.Name, content)
		if result, ok := errors.AsType[Result](err); ok {
			got = fmt.Sprint(result.Status)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", c.line, got, c.want)
		}
	}
}

func TestCutMessageFails(t *testing.T) {
	if _, err := io.ReadAll(&exactly{io.LimitedReader{R: strings.NewReader("abc"), N: 4}}); err == nil {
		t.Error("three bytes of four were read without an error")
	}
}

// endlessLines is the output of a job that never stops.
type endlessLines struct{}

func (endlessLines) Read(p []byte) (int, error) { return copy(p, logLine), nil }

var logLine = strings.Repeat("x", 999) + "\n"

func TestEndlessInputIsCut(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c := Call{Envelope: Envelope{To: []string{"root"}}}
	content, err := c.Read(endlessLines{})
	runtime.ReadMemStats(&after)

	if err != nil || c.Size <= int64(len(content)) {
		t.Fatalf("%d bytes are announced as %d, %v; want a beginning that the node refuses and reports", len(content), c.Size, err)
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > maxInput*5/4 {
		t.Errorf("reading has allocated %d bytes, want little more than %d", used, maxInput)
	}
	if result := Send(t.Context(), t.TempDir()+"/missing", c.Envelope, content); result.Status != exitData {
		t.Errorf("the status is %d without a node, want %d", result.Status, exitData)
	}
}

func FuzzCall(f *testing.F) {
	f.Add("-t|-fa@x|root", "To: a@x, b\n\n.\n")
	f.Fuzz(func(t *testing.T, line, input string) {
		c, content, err := read(line, input)
		if err == nil && (len(c.To) == 0 || bytes.Count(content, []byte("\n")) != bytes.Count(content, []byte("\r\n"))) {
			t.Errorf("no error for %q to %q", content, c.To)
		}
	})
}
