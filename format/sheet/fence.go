package sheet

import (
	"bytes"
	"slices"

	"trivet/internal/base/lazyregexp"
)

// A table that was copied from a chat or a document may come in a code block of Markdown.

// maxIntroduction is how many lines may precede such a block.
const maxIntroduction = 5

var fence = lazyregexp.New("^ *(```+|~~~+) *[a-zA-Z]*\\s*$")

// openingFence returns the line that opens a code block at the beginning of a file, or 0.
func openingFence(head []byte) int {
	number := 0
	for line := range bytes.Lines(head) {
		number++
		if fence.MatchString(string(line)) && (number == 1 || bytes.Contains(line, []byte("`"))) { // ~~~ may be a row
			return number
		}
		if number > maxIntroduction || bytes.ContainsAny(line, "\";\t") || bytes.Count(line, []byte(",")) > bytes.Count(line, []byte(", ")) {
			break // the table has begun
		}
	}
	return 0
}

// blankLines returns a text whose first lines are empty.
func blankLines(text []byte, count int) []byte {
	_, rest := cutLines(text, count)
	return slices.Concat(bytes.Repeat([]byte("\n"), count), rest)
}
