package webhook

import (
	"context"
	"net/http"

	"trivet/internal/base/memory"
	"trivet/internal/feature/webhook/state"
)

// extent says how much of an event a request has.
type extent int

const (
	whole          extent = iota
	withoutFiles          // attachments have no content
	withoutContent        // as if the message or the rows were no longer stored
)

// postFitting posts an event, and again with less of it while the receiver finds it too large.
func (s *Service) postFitting(ctx context.Context, h state.Hook, e state.Event) (answer response, _ error) {
	free := memory.Scope(ctx)
	defer free()
	first := whole
	if h.NoAttachments {
		first = withoutFiles
	}
	refused := 0 // the size of the last request
	for x := first; x <= withoutContent; x++ {
		free()
		body, err := s.awaitPayload(ctx, h, e, x)
		if body == nil || err != nil {
			return response{filtered: err == nil}, err
		}
		if len(body) == refused { // there was nothing to leave out
			continue
		}
		refused = len(body)
		answer, err = s.post(ctx, h, e, body)
		answer.shrunk = x > first
		if answer.status != http.StatusRequestEntityTooLarge {
			return answer, err
		}
	}
	return answer, nil
}
