package compat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// observation is the answer to a step of a program. Each is one line.
type observation struct{ step, answer string }

// readCorrections reads the new answers that a file allows. Without the file there are none.
func readCorrections(t *testing.T, file string) []observation {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}

	corrections, err := parseCorrections(string(text))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return corrections
}

// parseCorrections reads paragraphs that have a reason, and then steps with their new answers.
func parseCorrections(text string) (corrections []observation, _ error) {
	hasReason := false
	step := ""
	for line := range strings.Lines(text + "\n\n") {
		line = strings.TrimSpace(line)
		answer, isAnswer := strings.CutPrefix(line, "now:")

		switch {
		case isAnswer != (step != ""):
			return nil, fmt.Errorf(`at %q: each step needs one line "now: ANSWER"`, step+line)
		case isAnswer:
			corrections = append(corrections, observation{step, strings.TrimSpace(answer)})
			step = ""
		case line == "":
			hasReason = false
		case strings.HasPrefix(line, "# "):
			hasReason = true
		case !hasReason:
			return nil, fmt.Errorf(`%q has no reason; begin its paragraph with "# REASON"`, line)
		default:
			step = line
		}
	}
	return corrections, nil
}

// unexplained describes the differences that are no corrections, and the corrections that are no
// differences. Steps that only the later release has, such as new keys of JSON, are additions.
func unexplained(before, after, corrections []observation) (problems []string) {
	answers := map[string][]string{} // a program may repeat a step
	for _, o := range after {
		answers[o.step] = append(answers[o.step], o.answer)
	}

	differs := map[observation]bool{}
	for _, was := range before {
		now := observation{was.step, "(missing)"}
		if left := answers[was.step]; len(left) > 0 {
			now.answer = left[0]
			answers[was.step] = left[1:]
		}
		if now == was || differs[now] {
			continue
		}

		differs[now] = true
		if !slices.Contains(corrections, now) {
			problems = append(problems, fmt.Sprintf("unlisted difference\n%s\n\tnow: %s\n\twas: %s", now.step, now.answer, was.answer))
		}
	}

	for _, c := range corrections {
		if !differs[c] {
			problems = append(problems, fmt.Sprintf("stale correction\n%s\n\tnow: %s", c.step, c.answer))
		}
	}
	return problems
}

func TestCorrectionsMatchDifferences(t *testing.T) {
	t.Parallel()
	const listed = "# It was wrong.\na\n\tnow: 3\n"
	before := []observation{{"a", "1"}, {"a", "2"}}

	for _, test := range []struct{ answers, corrections, want string }{
		{"1 2", "", ""},
		{"1 3", listed, ""},
		{"1 3", "", "unlisted"},
		{"1", "", "unlisted"},
		{"2 1", "", "unlisted unlisted"},
		{"1 2", listed, "stale"},
		{"1 4", listed, "unlisted stale"},
		{"1 2", listed + "\nb\n\tnow: 1\n", "invalid"},
		{"1 2", "# It was wrong.\na", "invalid"},
	} {
		var after []observation
		for answer := range strings.FieldsSeq(test.answers) {
			after = append(after, observation{"a", answer})
		}

		var got []string
		corrections, err := parseCorrections(test.corrections)
		if err != nil {
			got = append(got, "invalid")
		}
		for _, problem := range unexplained(before, after, corrections) {
			got = append(got, strings.Fields(problem)[0])
		}

		if strings.Join(got, " ") != test.want {
			t.Errorf("answers %s with %q: got %q, want %q", test.answers, test.corrections, got, test.want)
		}
	}
}
