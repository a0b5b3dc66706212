package groupware

import "fmt"

// maxProblems bounds the problems, and the notes, that an import lists.
const maxProblems = 10_000

// Imported is the balance of an import: Found = Added + Updated + Unchanged + Skipped. An item is a
// card, a task, or an event with its changed instances. After an error it says how far the import
// came; the same import again goes on from there.
type Imported struct {
	Found     int `json:"found"`
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Skipped   int `json:"skipped"`
	Failed    int `json:"failed"` // of Skipped: all but earlier revisions of what was imported
	// Problems name each skipped item and dropped field, in English.
	Problems []string `json:"problems"`
	// Notes say what was decided without any loss, in English.
	Notes []string `json:"notes"`

	firstFailure string
	uids         map[int64]map[string]bool // of all objects that were given, by collection
}

// Saved is how many items were written.
func (r Imported) Saved() int { return r.Added + r.Updated }

// Skip counts an item that could not be imported.
func (r *Imported) Skip(what, problem string) {
	r.omit(what, problem)
	if r.Failed++; r.Failed == 1 {
		r.firstFailure = describe(what, problem)
	}
}

// Note records a decision that the user should know of.
func (r *Imported) Note(what, decision string) { r.Notes = list(r.Notes, describe(what, decision)) }

// omit counts an item that is left out on purpose.
func (r *Imported) omit(what, reason string) {
	r.count(&r.Skipped)
	r.warn(what, reason)
}

// warn names something that an item has lost.
func (r *Imported) warn(what, loss string) { r.Problems = list(r.Problems, describe(what, loss)) }

// count adds an item to one of the outcomes of r.
func (r *Imported) count(outcome *int) {
	r.Found++
	*outcome++
}

func describe(what, text string) string {
	if what = title(what); what == "" {
		what = "(no name)"
	}
	return what + ": " + text
}

func list(lines []string, line string) []string {
	switch {
	case len(lines) < maxProblems:
		return append(lines, line)
	case len(lines) == maxProblems:
		return append(lines, fmt.Sprintf("only the first %d are listed", maxProblems))
	}
	return lines
}

// seen returns the UIDs that were given for a collection so far.
func (r *Imported) seen(collection int64) map[string]bool {
	if r.uids == nil {
		r.uids = map[int64]map[string]bool{}
	}
	if r.uids[collection] == nil {
		r.uids[collection] = map[string]bool{}
	}
	return r.uids[collection]
}
