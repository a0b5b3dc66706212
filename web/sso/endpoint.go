package sso

import (
	"encoding/json"
	"errors"
	"net/http"

	"trivet/web"
)

// oauthError is an error response (RFC 6749 section 5.2).
type oauthError struct {
	Code        string `json:"error"`
	Description string `json:"error_description"`
	challenge   string // WWW-Authenticate; empty: the status is 400
}

func (e *oauthError) Error() string { return e.Code }

func refusal(code, description string) *oauthError { return &oauthError{code, description, ""} }

// endpoint returns a handler that responds in JSON, with the status success unless answer fails. It
// uses no cookies, so it allows requests from any origin. An outage is not reported as an OAuth
// error, on which clients discard their tokens.
func endpoint(success int, answer func(*http.Request) (any, error)) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		if r.Method == http.MethodOptions {
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, Content-Type")
			return nil
		}
		status := success
		body, err := answer(r)
		if refused, ok := errors.AsType[*oauthError](err); ok {
			body, status = refused, http.StatusBadRequest
			if refused.challenge != "" {
				status = http.StatusUnauthorized
				w.Header().Set("WWW-Authenticate", refused.challenge)
			}
		} else if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // fails only when the client has gone away
		return nil
	}
}
