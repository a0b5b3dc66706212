package jmaptest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Commands are a test's own lines in transcripts, by their first word. Each gets the current client
// and the rest of the line.
type Commands map[string]func(c *Client, text string)

// Transcripts plays each testdata/*.txt on a fixture of its own. The lines are:
//
//	# 8620 5.1: a comment, which names the RFC and section of what follows
//	as bob                    changes the user, who is ann at first
//	> Foo/get {"ids": null}   a call; consecutive calls form one request, see [Client.Calls]
//	< Foo/get {"list": []}    a pattern for each response, see [Vars.Match]
//
// A line that starts with two spaces continues the line before.
func Transcripts(t *testing.T, setUp func(*testing.T) (*Fixture, Commands)) {
	files, _ := filepath.Glob("testdata/*.txt") // the pattern is valid
	if files == nil {
		t.Fatal("no transcripts")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			f, commands := setUp(t)
			text, err := os.ReadFile(file)
			f.Must(err)
			f.Play(string(text), commands)
		})
	}
}

type line struct {
	number     int
	word, text string
}

func parseTranscript(transcript string) (lines []line) {
	for i, text := range strings.Split(transcript, "\n") {
		if more, continues := strings.CutPrefix(text, "  "); continues {
			lines[len(lines)-1].text += "\n" + more
		} else if text != "" && text[0] != '#' {
			word, rest, _ := strings.Cut(text, " ")
			lines = append(lines, line{i + 1, word, rest})
		}
	}
	return lines
}

// Play plays one transcript. It goes on after a wrong response.
func (f *Fixture) Play(transcript string, commands Commands) {
	f.T.Helper()
	c, lines := f.Ann, parseTranscript(transcript)
	take := func(word string) (texts []string) {
		for ; len(lines) > 0 && lines[0].word == word; lines = lines[1:] {
			texts = append(texts, lines[0].text)
		}
		return texts
	}
	for len(lines) > 0 {
		switch l := lines[0]; {
		case l.word == ">":
			reply := c.Calls(take(">")...)
			if err := f.Vars.Match(responsesPattern(take("<")), reply.Value); err != nil {
				f.T.Errorf("line %d: %v\nin %.3000s", l.number, err, reply.Body)
			}
		case l.word == "as" && f.clients[l.text] != nil:
			c, lines = f.clients[l.text], lines[1:]
		case commands[l.word] != nil:
			commands[l.word](c, f.Vars.Expand(l.text))
			lines = lines[1:]
		default:
			f.T.Fatalf("line %d: unexpected %s %s", l.number, l.word, l.text)
		}
	}
}

func responsesPattern(responses []string) string {
	for i, response := range responses {
		name, pattern, _ := strings.Cut(response, " ")
		responses[i] = fmt.Sprintf(`[%q, %s, "*"]`, name, pattern)
	}
	return "[" + strings.Join(responses, ",") + "]"
}
