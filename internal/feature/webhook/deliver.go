package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"trivet/internal/base/retryafter"
	"trivet/internal/base/work"
	"trivet/internal/feature/webhook/state"
	"trivet/storage"
)

const (
	requestTime = 20 * time.Second
	// The results of this many events, or of this much time, share a log entry.
	batchEvents = 100
	batchTime   = 250 * time.Millisecond

	noticeAfter  = 9              // failures in a row, which take about 20 minutes
	giveUpAfter  = 30             // about three days
	rotationTime = 24 * time.Hour // for which the previous secret also signs
	maxDetail    = 300            // characters of a response or an error in the log
)

var backoff = work.Backoff{First: 5 * time.Second, Max: state.LongestWait}

// Deliver sends a hook's notice and events, until none is due or ctx ends.
func (s *Service) Deliver(ctx context.Context, h state.Hook) (err error) {
	for ctx.Err() == nil && err == nil {
		if h, err = s.Store.Webhooks.Named(ctx, h.Account, h.Name); err != nil {
			return ignoreMissing(err)
		}
		err = s.tell(ctx, h)
		if !h.Ready(s.Now()) {
			break
		}
		err = errors.Join(err, s.deliverBatch(ctx, h))
	}
	return err
}

func ignoreMissing(err error) error {
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	return err
}

func (s *Service) tell(ctx context.Context, h state.Hook) error {
	if h.Notice == "" {
		return nil
	} else if err := s.Notify(ctx, h); err != nil {
		return err
	}
	return s.Store.Webhooks.Record(ctx, state.Progress{Key: h.Key, Told: h.Notice})
}

// deliverBatch sends events up to the first failure, and records the results.
func (s *Service) deliverBatch(ctx context.Context, h state.Hook) error {
	ctx, done, err := s.Memory.Admit(ctx, h.Account, 0)
	if err != nil {
		return err
	}
	defer done()
	events, err := s.Store.Webhooks.Backlog(ctx, h.Key, batchEvents)
	if err != nil {
		return err
	}
	p, began := state.Progress{Key: h.Key, Revision: h.Revision}, time.Now()
	for _, e := range events {
		result, status := s.attempt(ctx, h, e)
		p.Results, p.Status, h.Failures = append(p.Results, result), &status, status.Failures
		if result.Outcome == state.Failed || time.Since(began) > batchTime || !s.unchanged(ctx, h) {
			break
		}
	}
	return s.Store.Webhooks.Record(ctx, p)
}

// unchanged reports whether a hook and its owner's account are still as they were read.
func (s *Service) unchanged(ctx context.Context, h state.Hook) bool {
	now, err := s.Store.Webhooks.Named(ctx, h.Account, h.Name)
	return err == nil && now.ID == h.ID && now.Revision == h.Revision && now.Database == h.Database &&
		now.Admin == h.Admin && !now.Disabled
}

// attempt sends one event, and returns the hook's next status too.
func (s *Service) attempt(ctx context.Context, h state.Hook, e state.Event) (state.Result, state.Status) {
	began := time.Now()
	answer, err := s.postFitting(ctx, h, e)
	if answer.filtered {
		return state.Result{Of: e.Position, Outcome: state.Filtered}, state.Status{}
	}
	r := state.Result{Of: e.Position, Outcome: state.Delivered, Status: answer.status,
		Milliseconds: time.Since(began).Milliseconds()}
	if answer.status/100 == 2 {
		if answer.shrunk {
			r.Detail = "truncated after the status 413"
		}
		return r, state.Status{}
	}
	r.Outcome, r.Detail = state.Failed, oneLine(answer.text)
	if err != nil {
		r.Detail = oneLine(err.Error())
	}
	return r, s.afterFailure(h.Failures+1, answer, err)
}

// afterFailure returns the status of a hook that has failed so often in a row.
func (s *Service) afterFailure(failures int, answer response, err error) state.Status {
	paused := func(problem string) state.Status {
		return state.Status{Paused: true, Failures: failures, Problem: problem, Notice: problem}
	}
	switch {
	case errors.Is(err, errDenied):
		return paused(state.ProblemDenied)
	case answer.status == http.StatusGone:
		return paused(state.ProblemGone)
	case failures >= giveUpAfter:
		return paused(state.ProblemGivenUp)
	}
	wait := backoff.After(failures)
	wait = max(wait-rand.N(wait/10), answer.retryAfter)
	status := state.Status{Due: s.Now().Add(wait).UnixMilli(), Failures: failures, Problem: state.ProblemFailing}
	if failures == noticeAfter {
		status.Notice = state.ProblemFailing
	}
	return status
}

// oneLine returns the start of a receiver's text as printable UTF-8.
func oneLine(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return !unicode.IsPrint(r) })
	return fmt.Sprintf("%.*s", maxDetail, strings.Join(words, " "))
}

type response struct {
	status     int
	text       string
	retryAfter time.Duration
	shrunk     bool // it answers a smaller form of the event
	filtered   bool // nothing was sent, because the event has nothing for the hook
}

func (s *Service) post(ctx context.Context, h state.Hook, e state.Event, body []byte) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL, bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "Trivet")
	// The time keeps an id unique when a restored copy counts again.
	sign(r.Header, h, fmt.Sprintf("msg_%x_%x_%d", h.ID, e.Occurred.UnixMilli(), e.Number), s.Now(), body)
	answer, err := s.client.Do(r)
	if errors.Is(err, context.DeadlineExceeded) {
		return response{}, fmt.Errorf("no answer within %v", requestTime)
	} else if failure, ok := errors.AsType[*url.Error](err); ok {
		return response{}, failure.Err // without the URL, which may hold a token
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 4<<10)) // the status alone decides
	return response{status: answer.StatusCode, text: string(text),
		retryAfter: retryafter.Delay(answer.Header, s.Now(), state.LongestWait)}, nil
}

// sign adds the three header fields of Standard Webhooks.
func sign(header http.Header, h state.Hook, id string, now time.Time, body []byte) {
	if now.Sub(h.Rotated) > rotationTime {
		h.Secrets = h.Secrets[:1]
	}
	var signatures []string
	for _, secret := range h.Secrets {
		key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, secretPrefix)) // newSecret made it
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%d.", id, now.Unix())
		mac.Write(body)
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", fmt.Sprint(now.Unix()))
	header.Set("Webhook-Signature", strings.Join(signatures, " "))
}
