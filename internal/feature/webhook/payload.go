package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/memory"
	"trivet/internal/feature/webhook/state"
	"trivet/internal/mail/inbound"
	"trivet/storage"
)

// A message above maxMessage bytes is sent without the content of its attachments, and with at most
// maxText characters of each text.
const (
	maxMessage = 2 << 20
	maxText    = 200_000
)

// growth estimates the memory for decoding a byte and writing it as JSON.
const growth = 24

// unknownRows tells a receiver to read the database again.
const unknownRows = `[{"op":"unknown"}]`

var errDenied = errors.New("the database has been dropped, or the owner of the webhook may no longer read it")

// awaitPayload is like payload, but waits for memory without a limit: a busy node is no failure of the
// receiver. Only the memory of the result stays reserved.
func (s *Service) awaitPayload(ctx context.Context, h state.Hook, e state.Event, x extent) ([]byte, error) {
	for {
		free := memory.Scope(ctx)
		body, err := s.payload(ctx, h, e, x)
		free()
		if err == nil {
			err = memory.Reserve(ctx, int64(len(body)))
		}
		if !errors.Is(err, memory.ErrBusy) {
			return body, err
		}
	}
}

// payload returns the body of a request, or nil if the event has nothing for the hook.
func (s *Service) payload(ctx context.Context, h state.Hook, e state.Event, x extent) (_ []byte, err error) {
	data := map[string]any{"account": h.Address}
	if err := json.Unmarshal([]byte(e.Data), &data); err != nil {
		return nil, err
	}
	switch e.Type {
	case state.MailReceived:
		data["message"], data["truncated"], err = s.message(ctx, e.Ref, x)
	case state.Overflow:
		data["dropped"] = e.Ref
	case state.RowsChanged:
		rows, err := s.rows(ctx, h, e.Ref)
		if len(rows) == 0 {
			return nil, err
		}
		data["database"], data["version"], data["rows"] = h.Database, e.Ref, rows
		if x == withoutContent {
			data["rows"] = json.RawMessage(unknownRows)
			data["truncated"] = true
		}
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(struct {
		Type      string    `json:"type"`
		Timestamp time.Time `json:"timestamp"`
		Data      any       `json:"data"`
	}{e.Type, e.Occurred, data})
}

// message decodes a message. It returns nil if that is no longer stored.
func (s *Service) message(ctx context.Context, id int64, x extent) (m *inbound.Message, truncated bool, err error) {
	if x == withoutContent {
		return nil, true, nil
	}
	body, err := s.Store.OpenBody(ctx, id)
	if err != nil {
		return nil, false, ignoreMissing(err)
	}
	defer body.Close()
	if err := memory.Reserve(ctx, growth*min(body.Size(), maxMessage)); err != nil {
		return nil, false, err
	}
	if body.Size() <= maxMessage {
		m, err = inbound.Read(body, body.Size())
		if err == nil && x == withoutFiles {
			truncated = dropFiles(m)
		}
		return m, truncated, err
	}
	if m, err = inbound.ReadStart(body, body.Size(), maxMessage); err != nil {
		return nil, false, err
	}
	for _, text := range []*string{&m.Text, &m.HTML, &m.ReplyText} {
		*text = fmt.Sprintf("%.*s", maxText, *text)
	}
	dropFiles(m)
	return m, true, nil
}

// dropFiles removes the content of attachments, and reports whether there was any.
func dropFiles(m *inbound.Message) (found bool) {
	for i, file := range m.Attachments {
		found = found || len(file.Content) > 0
		m.Attachments[i].Content = nil
	}
	return found
}

// rows returns the changes of a version in the hook's tables, if its owner may still read them.
func (s *Service) rows(ctx context.Context, h state.Hook, version int64) (rows []json.RawMessage, err error) {
	_, err = s.Store.DatabaseVersion(ctx, storage.SQLUser{AccountID: h.Account, Admin: h.Admin}, h.Database)
	if h.Database == "" || storage.KindOf(err) == storage.KindNotFound {
		return nil, errDenied
	} else if err != nil {
		return nil, err
	}
	list, err := s.Store.Webhooks.ChangedRows(ctx, h.Source, version)
	if err != nil {
		return nil, err
	} else if list == nil {
		list = []byte(unknownRows)
	}
	if err := memory.Reserve(ctx, growth*int64(len(list))); err != nil {
		return nil, err
	}
	var changes []struct{ Table string }
	if err := errors.Join(json.Unmarshal(list, &rows), json.Unmarshal(list, &changes)); err != nil {
		return nil, err
	}
	wanted := rows[:0]
	for i, c := range changes {
		if len(h.Tables) == 0 || c.Table == "" ||
			slices.ContainsFunc(h.Tables, func(name string) bool { return strings.EqualFold(name, c.Table) }) {
			wanted = append(wanted, rows[i])
		}
	}
	return wanted, nil
}
