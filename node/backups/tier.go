package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"trivet/backup"
	"trivet/internal/storage/tier"
	"trivet/internal/storage/tier/bucket"
	"trivet/node/control"
)

// PathTier is the control socket endpoint from which a backup reads tiered storage. The request
// body is a [tierRequest].
const PathTier = "/backup.tier"

// tierRequest asks for the bytes of an object, or else for the objects at a log index, in JSON.
type tierRequest struct {
	Object int64  `json:"object,omitempty"`
	At     uint64 `json:"at,omitempty"`
}

func readTier(ctx context.Context, store *tier.Store, in tierRequest) ([]byte, error) {
	if in.Object != 0 {
		return store.ReadObject(ctx, in.Object)
	}
	objects, err := store.ObjectsAt(ctx, in.At)
	if err != nil {
		return nil, err
	}
	return json.Marshal(objects)
}

// ServeTier answers requests for [PathTier].
func (s *Scheduler) ServeTier(w http.ResponseWriter, r *http.Request) {
	var in tierRequest
	var data []byte
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, control.MaxRequest)).Decode(&in)
	if err == nil {
		data, err = readTier(r.Context(), s.Store.Tier, in)
	}
	if err != nil {
		control.Respond(w, nil, err)
		return
	}
	w.Header().Set("Content-Type", control.MediaFile)
	_, _ = w.Write(data) // the client notices a truncated response
}

func (c ControlState) readTier(ctx context.Context, in tierRequest) ([]byte, error) {
	response, err := c.Post(ctx, PathTier, in)
	if err != nil {
		return nil, err
	}
	if response.Header.Get("Content-Type") != control.MediaFile {
		return nil, control.ReadRefusal(response)
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// objectsOf returns the objects of tiered storage that belong in the backup of a state.
func (j *Job) objectsOf(ctx context.Context, state stateStream) (objects []tier.Object, size int64, err error) {
	if state.tier == nil || j.WithoutTier {
		return nil, 0, nil
	}
	list, err := state.tier(ctx, tierRequest{At: state.applied})
	if err == nil {
		err = json.Unmarshal(list, &objects)
	}
	for _, o := range objects {
		size += o.Size
	}
	return objects, size, err
}

// addObjects copies objects into the backup, so that it survives the loss of their destination.
// They follow the end of the state's stream. If one cannot be read, the backup becomes incomplete.
func (j *Job) addObjects(ctx context.Context, writer *backup.Writer, state *stateStream, objects []tier.Object) error {
	unread, outage := 0, false
	for _, o := range objects {
		name := bucket.PartPrefix + o.Name
		if _, known := writer.Base(name); known {
			if err := writer.Reuse(name); err != nil {
				return err
			}
			continue
		}
		if outage { // do not wait for it again
			unread++
			continue
		}
		data, err := state.tier(ctx, tierRequest{Object: o.ID})
		if err != nil {
			j.Warn("cannot back up the mail in tiered storage: %v", err)
			outage = !o.Lost
			unread++
			continue
		}
		err = writer.Add(backup.Part{Name: name, Final: true, PieceSize: largePiece, Reader: bytes.NewReader(data)})
		if err != nil {
			return err
		}
	}
	if unread > 0 {
		state.lacks = append(state.lacks, backup.LacksTier)
		state.check.Lost += unread
	}
	return ctx.Err()
}

// TryDestination has every voting node write to a destination, and read what this node wrote.
func (s *Scheduler) TryDestination(ctx context.Context, where string, access backup.Access) (Trial, error) {
	repository, err := Open(where, &access, backup.Keys{})
	if err != nil {
		return Trial{}, err
	}
	return s.testDestination(ctx, Schedule{Where: where, Access: access}, repository)
}

// OpenScheduled opens the scheduled destination. identity is the secret key, if the backup that at
// selects is encrypted.
func (s *Scheduler) OpenScheduled(ctx context.Context, at, identity string) (*backup.Repository, error) {
	return s.backupsWithKey(ctx, restoreRequest{Backup: at, Identity: identity})
}
