package groupware

import "fmt"

// maxProblems limits the problems, and separately the notes, that an import lists.
const maxProblems = 10_000

// Imported summarises an import: Found = Added + Updated + Unchanged + Skipped. An item is a card,
// a task, or an event with its overrides. After an error it shows the progress so far, and
// repeating the import resumes from there.
type Imported struct {
	Found     int `json:"found"`
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Skipped   int `json:"skipped"`
	Failed    int `json:"failed"` // Skipped, minus superseded revisions of imported items
	// Problems name each skipped item and dropped field, in English.
	Problems []string `json:"problems"`
	// Notes describe, in English, decisions that lost no data.
	Notes []string `json:"notes"`

	firstFailure string
	losses       []string                  // those of Problems that say what an imported item loses
	uids         map[int64]map[string]bool // UIDs seen so far, by collection
	added        map[placedUID]bool        // the objects that this import has created
}

// placedUID identifies an object.
type placedUID struct {
	collection int64
	uid        string
}

// Saved returns the number of items written.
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

// omit counts an item that is skipped deliberately.
func (r *Imported) omit(what, reason string) {
	r.count(&r.Skipped)
	r.mention(what, reason)
}

// warn records data that an imported item loses. That stops the import of a file, unless it is [User.Partial].
func (r *Imported) warn(what, loss string) {
	r.mention(what, loss)
	r.losses = list(r.losses, describe(what, loss))
}

// mention records a problem that leaves no item wrong.
func (r *Imported) mention(what, problem string) {
	r.Problems = list(r.Problems, describe(what, problem))
}

// count increments Found and the given outcome counter of r.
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

// seen returns the set of UIDs seen so far for a collection.
func (r *Imported) seen(collection int64) map[string]bool {
	if r.uids == nil {
		r.uids = map[int64]map[string]bool{}
		r.added = map[placedUID]bool{}
	}
	if r.uids[collection] == nil {
		r.uids[collection] = map[string]bool{}
	}
	return r.uids[collection]
}
