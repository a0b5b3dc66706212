package web

import (
	"encoding/json"
	"net/http"
)

// accountHeader names the account that a response belongs to. The service worker and the outbox use
// it to keep one account's data from the browser's next user.
const accountHeader = "Trivet-Account"

func (s *Shell) mountWebApp() {
	s.Mount("GET /manifest.webmanifest", Access{}, s.manifest)
	s.Mount("GET /worker.js", Access{}, s.worker)
	s.Mount("GET /offline", Access{}, s.offline)

	s.Mount("GET /online", Access{}, func(w http.ResponseWriter, _ *http.Request, _ *Visit) error {
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
}

func (s *Shell) manifest(w http.ResponseWriter, _ *http.Request, v *Visit) error {
	type object = map[string]any
	small, err := s.assets.url("icon-192.png")
	if err != nil {
		return err
	}
	large, err := s.assets.url("icon-512.png")
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "application/manifest+json")
	return json.NewEncoder(w).Encode(object{
		"id": "/", "name": "Trivet", "lang": v.Language, "dir": v.Dir(),
		"start_url": "/mail", "scope": "/", "display": "standalone",
		"icons": []object{
			{"src": small, "type": "image/png", "sizes": "192x192"},
			{"src": large, "type": "image/png", "sizes": "512x512", "purpose": "any maskable"},
		},
		"shortcuts":         []object{{"name": v.T("mail.compose"), "url": "/mail/compose"}},
		"protocol_handlers": []object{{"protocol": "mailto", "url": "/mail/compose?mailto=%s"}},
		"share_target": object{
			"action": "/mail/share", "method": "POST", "enctype": "multipart/form-data",
			"params": object{"title": "title", "text": "text", "url": "url",
				"files": []object{{"name": "files", "accept": []string{"*/*"}}}},
		},
	})
}

// worker serves the service worker, whose URL must not change. It imports its code from a hashed
// asset, so that browsers notice a new release.
func (s *Shell) worker(w http.ResponseWriter, _ *http.Request, _ *Visit) error {
	code, err := s.assets.url("worker.js")
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
	_, _ = w.Write([]byte(`importScripts("` + code + `");`)) // fails when the client is gone
	return nil
}

// offline renders the page that the service worker shows in place of an uncached page.
func (s *Shell) offline(w http.ResponseWriter, r *http.Request, v *Visit) error {
	return s.Render(w, r, v, View{Title: "offline.title", Page: s.pages.problem,
		Data: problem{Text: v.T("offline.title"), Detail: v.T("offline.page")}, Narrow: true})
}
