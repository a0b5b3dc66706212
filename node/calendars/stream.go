package calendars

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"trivet/groupware"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

// Calendar and contact files are too large for JSON operations, so the control socket has HTTP
// routes for them. A request body is a [Request], directly followed by the file.
const (
	streamPath = "/collections/"
	fileType   = "application/octet-stream"
)

// Routes registers the import, export and restore routes on the control socket's mux.
func (p *Part) Routes(mux *http.ServeMux) {
	for verb, do := range map[string]func(call, http.ResponseWriter, io.Reader) (any, error){
		"import": call.importFile, "export": call.exportFile, "restore": call.restore,
	} {
		mux.HandleFunc("POST "+streamPath+verb, func(w http.ResponseWriter, r *http.Request) {
			var in Request
			decoder := json.NewDecoder(r.Body)
			c, result, err := call{}, any(nil), decoder.Decode(&in)
			if err == nil {
				c, err = p.begin(r.Context(), in)
			}
			if err == nil {
				result, err = do(c, w, io.MultiReader(decoder.Buffered(), r.Body))
			}
			_, _ = io.Copy(io.Discard, r.Body) // the client sends all before it reads
			p.cfg.Journal.NoteChange(journal.OperatorName, Subject(in.Kind)+"."+verb, in.Address,
				err)
			if w.Header().Get("Content-Type") != fileType {
				control.Respond(w, control.WithLists(result), err)
			} else if err != nil {
				panic(http.ErrAbortHandler) // so that the command sees that the file is cut off
			}
		})
	}
}

// sayProgress adds the number of imported items to the error of a partial import.
func sayProgress(r groupware.Imported, err error) (any, error) {
	if err != nil && r.Saved() > 0 {
		err = &storage.Error{Kind: storage.KindOf(err), Err: err,
			Hint: fmt.Sprintf("%d were imported; run the command again for the rest", r.Saved())}
	}
	return r, err
}

func (c call) importFile(_ http.ResponseWriter, file io.Reader) (any, error) {
	id, err := c.find()
	if err != nil {
		return nil, err
	}
	if c.Name == "" {
		return sayProgress(c.user.Partial(c.Partial).ImportByName(c.ctx, id, file, c.Charset))
	}
	return sayProgress(c.user.Partial(c.Partial).Import(c.ctx, id, file, c.Charset))
}

func (c call) exportFile(w http.ResponseWriter, _ io.Reader) (any, error) {
	id, err := c.find()
	if err != nil {
		return nil, err
	}
	w.Header().Set("Content-Type", fileType)
	return nil, c.user.Export(c.ctx, id, w)
}

// backedUp is a batch of one collection's objects from a backup.
type backedUp struct {
	Collection groupware.Collection
	Objects    []groupware.Object
}

func (c call) restore(_ http.ResponseWriter, file io.Reader) (any, error) {
	var in backedUp
	if err := json.NewDecoder(file).Decode(&in); err != nil {
		return nil, err
	}
	return c.user.Restore(c.ctx, in.Collection, in.Objects)
}

func send(
	ctx context.Context, node *control.Client, verb string, in Request, file io.Reader,
) (r groupware.Imported, _ error) {
	head, err := json.Marshal(in)
	if err != nil {
		return r, err
	}
	err = node.Upload(ctx, streamPath+verb, io.MultiReader(bytes.NewReader(head), file), &r)
	return r, err
}

// Import sends a file to a running node for import.
func Import(
	ctx context.Context, node *control.Client, in Request, file io.Reader,
) (groupware.Imported, error) {
	return send(ctx, node, "import", in, file)
}

// Export downloads a collection from a running node. The caller must close the result.
func Export(ctx context.Context, node *control.Client, in Request) (io.ReadCloser, error) {
	response, err := node.Post(ctx, streamPath+"export", in)
	if err != nil {
		return nil, err
	}
	if response.Header.Get("Content-Type") != fileType {
		return nil, control.ReadResult(response, nil)
	}
	return response.Body, nil
}

// Restore sends some of an account's collections from a backup to a running node, which adds the missing
// objects. It returns the number of events, tasks and cards added.
func Restore(
	ctx context.Context, node *control.Client, backup *storage.Store, a storage.Account, some []groupware.Collection,
) (added int, err error) {
	const objectsAtOnce = 50
	var skipped []error
	flush := func(part backedUp) error {
		file, err := json.Marshal(part)
		if err != nil {
			return err
		}
		in := Request{Address: a.Address, Kind: part.Collection.Kind}
		r, err := send(ctx, node, "restore", in, bytes.NewReader(file))
		added += r.Added
		for _, problem := range r.Problems {
			skipped = append(skipped, errors.New(problem))
		}
		return err
	}
	for _, c := range some {
		if c.Owner != a.ID {
			continue
		}
		part := backedUp{Collection: c}
		for o, err := range backup.Collections.Objects(ctx, c.ID, groupware.Query{Data: true}) {
			part.Objects = append(part.Objects, o)
			if err == nil && len(part.Objects) == objectsAtOnce {
				err = flush(part)
				part.Objects = nil
			}
			if err != nil {
				return added, err
			}
		}
		if err := flush(part); err != nil {
			return added, err
		}
	}
	return added, errors.Join(skipped...)
}
