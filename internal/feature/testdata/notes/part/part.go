// Package part declares notes, the example of a feature.
package part

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/storage"
	"trivet/web"
)

// Note is the input and the result of [Add].
type Note struct {
	Address string `json:"address"`
	Text    string `json:"text"`
}

// Add is the operation that stores a note.
var Add = control.Spec[Note, Note]{Name: "note", Args: "ADDRESS TEXT", Summary: "Add a note"}

// Feature declares notes.
func Feature(store *storage.Store) feature.Part {
	n := notes{store}
	return feature.Part{
		Name:       "notes",
		Operations: Add.Bind(n.add),
		Changes:    []string{Add.Name},
		Pages:      n.mount,
		Jobs:       n.jobs,
		Data:       accountData,
		None:       feature.Findings,
	}
}

var accountData = feature.Declare(feature.Data{
	Kind:      "note",
	Tables:    "note",
	List:      list,
	Lock:      feature.Review,
	Removal:   feature.Undoable,
	Departure: feature.Stays,
	Restore:   feature.Omit("write it again"),
})

var list = feature.Select("SELECT text, status FROM note WHERE account_id = ?")

type notes struct{ store *storage.Store }

func (n notes) add(ctx context.Context, in Note) (Note, error) {
	account, err := n.store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return in, err
	}
	return in, n.store.Notes.Add(ctx, account.ID, in.Text)
}

func (n notes) jobs() []work.Job {
	return []work.Job{{Name: "file notes", Effect: work.Internal, Every: time.Second, Run: n.store.Notes.File}}
}

func (n notes) mount(shell *web.Shell) error {
	shell.Mount("GET /notes", web.Access{Role: web.User}, n.page)
	return nil
}

func (n notes) page(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	items, err := list(r.Context(), n.store, v.Account)
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, item := range items {
		fmt.Fprintf(w, "%s: %s\n", item.Name, item.Detail)
	}
	return err
}
