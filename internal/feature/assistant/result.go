package assistant

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"trivet/internal/base/textutil"
)

// Limits of a result, in bytes. They keep it within the context of a model.
const (
	maxResult = 64 << 10 // of its items in JSON
	maxValue  = 8000     // of a text; escaped, it still fits into a result
	maxLabel  = 500      // of a name, a subject or a comment
)

// Extent says where a person can check a result, and whether it is complete.
type Extent struct {
	URL       string `json:"url" jsonschema:"the page on which the user can check this"`
	Truncated bool   `json:"truncated" jsonschema:"whether something was left out"`
	Note      string `json:"note,omitempty" jsonschema:"what was left out, and how to get it"`

	size int
}

// fits counts an item, and reports whether the result has room for it.
func (e *Extent) fits(item any) bool {
	encoded, _ := json.Marshal(item) // the SDK reports an error when it encodes the result
	e.size += len(encoded) + len(",")
	return e.size <= maxResult
}

// cut marks the result as incomplete, and adds a sentence to its note once.
func (e *Extent) cut(format string, args ...any) {
	e.Truncated = true
	if note := fmt.Sprintf(format, args...); !strings.Contains(e.Note, note) {
		e.Note = strings.TrimSpace(e.Note + " " + note)
	}
}

// shorten returns a text value within a limit, and "" for NULL.
func (e *Extent) shorten(value any, limit int) string {
	text, _ := value.(string)
	if len(text) > limit {
		e.cut("Texts that end in … were shortened; read the rest with substr() in a query.")
	}
	return strings.ToValidUTF8(textutil.Abbreviate(text, limit), "\ufffd")
}

// checkLimit returns the number of items that a call asks for.
func checkLimit(asked, usual, most int) (int, error) {
	if asked < 0 || asked > most {
		return 0, fmt.Errorf("give a limit from 1 to %d", most)
	}
	return cmp.Or(asked, usual), nil
}
