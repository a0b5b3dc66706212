package imap

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/seeds"
	"trivet/storage"
)

// answers sends commands, together or one by one, and returns all responses.
func (c *client) answers(together bool, commands ...string) (lines []string) {
	c.t.Helper()
	var unsent string
	for i, command := range commands {
		tag := fmt.Sprintf("p%d ", i)
		unsent += tag + command + "\r\n"
		if together && i < len(commands)-1 {
			continue
		}

		c.send(unsent)
		unsent = ""
		for line := ""; !strings.HasPrefix(line, tag); lines = append(lines, line) {
			line = c.line()
			if line == "EOF" {
				c.t.Fatalf("the connection was closed after %q", lines)
			}
		}
	}
	return lines
}

func appending(mailbox string, size int) string {
	text := "Subject: s\r\n\r\n" + strings.Repeat("x", size)
	return fmt.Sprintf("APPEND %s {%d+}\r\n%s", mailbox, len(text), text)
}

// randomPipeline returns runs of commands that are held, some of which conflict or fail.
func randomPipeline(r *rand.Rand) (commands []string) {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	moved := 10
	for range 8 {
		kind := r.IntN(4)
		uid := pick("", "UID ")
		for range 1 + r.IntN(6) {
			switch kind {
			case 0:
				commands = append(commands, appending(pick("A", "A", "A", "B", "Missing"), r.IntN(50)))
			case 1:
				moved += r.IntN(2)
				set := pick(fmt.Sprint(moved), fmt.Sprint(moved), fmt.Sprint(moved, ":", moved+1), "*")
				commands = append(commands, uid+"MOVE "+set+" "+pick("A", "B", "Missing"))
				if set == "*" { // a lower UID that is merged with it would get the lower new one
					commands = append(commands, "NOOP")
				}
			default:
				commands = append(commands, fmt.Sprintf("%sSTORE %s %sFLAGS%s (%s)", uid, pick("1", "2", "3", "4:5", "2,5", "999"),
					pick("+", "+", "-", ""), pick("", ".SILENT"), pick(`\Seen`, `\Flagged`, `\Seen k`, "k", "(")))
			}
		}
	}
	return commands
}

func TestPipelineAnswersLikeSingleCommands(t *testing.T) {
	validity := regexp.MustCompile(`(APPENDUID|COPYUID) \d+`)
	transcript := func(together bool) (lines []string) {
		f := newFixture(t, nil)
		f.fill(80)
		c := f.login()
		c.answers(false, "CREATE A", "CREATE B", "SELECT INBOX", "STORE 1 FLAGS (k)")

		r := seeds.Rand(0)
		for range 12 {
			commands := append(randomPipeline(r), "UID FETCH 1:* FLAGS", "STATUS A (MESSAGES SIZE)", "STATUS B (MESSAGES SIZE)")
			for _, line := range c.answers(together, commands...) {
				lines = append(lines, validity.ReplaceAllString(line, "$1"))
			}
		}
		return lines
	}

	got, want := transcript(true), transcript(false)
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("after %q:\ngot  %s\nwant %s", got[max(i-5, 0):i], got[i], want[i])
		}
	}
}

// mergeFails is a store that fails every write of several messages.
type mergeFails struct {
	Store
	kind  storage.Kind
	calls atomic.Int64
}

func (m *mergeFails) AppendAll(context.Context, int64, []storage.NewMessage, int64, uint32) ([]storage.Appended, error) {
	m.calls.Add(1)
	return nil, &storage.Error{Op: "append", Kind: m.kind}
}

// A merged write is repeated one by one only if it has certainly stored nothing.
func TestMergedWriteFails(t *testing.T) {
	for kind, want := range map[storage.Kind][]string{
		storage.KindOverQuota: {"p0 OK [APPENDUID … 1]…", "p1 OK [APPENDUID … 2]…", "…(MESSAGES 2)", "p2 OK…"},
		storage.KindUnknown:   {"p0 NO …may have succeeded…", "p1 NO …may have succeeded…", "…(MESSAGES 0)", "p2 OK…"},
	} {
		store := &mergeFails{kind: kind}
		f := newFixture(t, func(cfg *Config) {
			store.Store = cfg.Store
			cfg.Store = store
		})

		got := f.login().answers(true, appending("INBOX", 1), appending("INBOX", 2), "STATUS INBOX (MESSAGES)")
		if !slices.EqualFunc(want, got, matches) || store.calls.Load() != 1 {
			t.Errorf("%v: got %q after %d merged writes, want %q after one", kind, got, store.calls.Load(), want)
		}
	}
}

// A client may wait for a response in the middle of its next command.
func TestHeldCommandIsAnsweredBeforeWaiting(t *testing.T) {
	f := newFixture(t, nil)
	for _, unfinished := range []string{"", "b APP", "b APPEND INBOX {9+}\r\nSub", "b APPEND INBOX {9}\r\n"} {
		c := f.login()
		c.send("a " + appending("INBOX", 1) + "\r\n" + unfinished)
		c.expect("a OK [APPENDUID …")
		c.Close()
	}
}
