package webhook

import (
	"context"
	"encoding/json"
	"net/http"

	"trivet/internal/feature/webhook/state"
	"trivet/internal/mail/inbound"
)

// A cut removes something from the data of an event, and reports whether there was any.
type cut func(data map[string]json.RawMessage) bool

// postFitting posts an event, and again with less of it while the receiver finds it too large.
func (s *Service) postFitting(ctx context.Context, h state.Hook, e state.Event, body []byte) (response, error) {
	if h.NoAttachments {
		body, _ = shrink(body, cutAttachments)
	}
	answer, err := s.post(ctx, h, e, body)
	for _, next := range []cut{cutAttachments, cutContent} {
		if answer.status != http.StatusRequestEntityTooLarge {
			break
		}
		if smaller, ok := shrink(body, next); ok {
			answer, err = s.post(ctx, h, e, smaller)
			answer.shrunk = true
		}
	}
	return answer, err
}

// shrink applies a cut to the body of a request, and marks that as truncated.
func shrink(body []byte, apply cut) (_ []byte, changed bool) {
	var event struct {
		Type      string                     `json:"type"`
		Timestamp string                     `json:"timestamp"`
		Data      map[string]json.RawMessage `json:"data"`
	}
	if json.Unmarshal(body, &event) != nil || !apply(event.Data) {
		return body, false
	}
	event.Data["truncated"] = json.RawMessage("true")
	smaller, _ := json.Marshal(event) // what was decoded encodes again
	return smaller, true
}

func cutAttachments(data map[string]json.RawMessage) (found bool) {
	var m inbound.Message
	if json.Unmarshal(data["message"], &m) != nil {
		return false
	}
	for i, file := range m.Attachments {
		found = found || len(file.Content) > 0
		m.Attachments[i].Content = nil
	}
	data["message"], _ = json.Marshal(m)
	return found
}

// cutContent leaves what an event has once its message or its rows are no longer stored.
func cutContent(data map[string]json.RawMessage) (found bool) {
	for key, rest := range map[string]string{"message": "null", "rows": `[{"op":"unknown"}]`} {
		if len(data[key]) > len(rest) {
			data[key] = json.RawMessage(rest)
			found = true
		}
	}
	return found
}
