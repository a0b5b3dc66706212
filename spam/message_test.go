package spam

import (
	"strings"
	"testing"
)

func TestAuthorsAreBounded(t *testing.T) {
	for over := range 2 {
		header := "From: " + strings.Repeat("a@example.net, ", maxAuthors-1+over) + "last@example.net\r\n\r\n"
		authors := Authors([]byte(header))
		if len(authors) != maxAuthors || (authors[maxAuthors-1].Mailbox == "last") != (over == 0) {
			t.Errorf("%d authors: %v, want the first maxAuthors", maxAuthors+over, authors)
		}
	}
}
