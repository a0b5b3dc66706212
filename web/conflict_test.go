package web

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"testing/fstest"

	"trivet/storage/engine"
)

// A command arrives after the shell has compared the form, and before the handler writes.
func TestChangeDuringASave(t *testing.T) {
	for _, c := range []struct {
		name, setting string
		times, status int
		stored        string
	}{
		{"the same value", "motto", 1, http.StatusConflict, "theirs"},
		{"another value", "other", 1, http.StatusSeeOther, "mine"},
		{"other values without end", "other", 1000, http.StatusSeeOther, "mine"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := engine.New(engine.Config{Dir: t.TempDir()})
			if err := e.Open(); err != nil {
				t.Fatal(err)
			}
			defer e.Close()

			e.Attach(engine.NewInstantLog(e.Machine()))
			ts := newTestShell(t)
			mountMotto(ts.shell, e, func() error {
				if c.times == 0 {
					return nil
				}
				c.times--
				return e.SetSetting(t.Context(), c.setting, []byte("theirs"))
			})

			_, page := ts.do("GET", "/motto", nil)
			stamp := regexp.MustCompile(`name="_seen" value="([^"]*)"`).FindStringSubmatch(page)[1]

			r, _ := ts.do("POST", "/motto", url.Values{"_seen": {html.UnescapeString(stamp)}, "motto": {"mine"}})
			stored, err := e.Setting(t.Context(), "motto")
			if r.StatusCode != c.status || string(stored) != c.stored {
				t.Errorf("status %d, stored %q, %v, want %d and %q", r.StatusCode, stored, err, c.status, c.stored)
			}
		})
	}
}

// mountMotto mounts a form that edits a setting.
func mountMotto(s *Shell, e *engine.Engine, beforeWrite func() error) {
	const form = `{{define "content"}}<form method="post" data-edits><input name="motto" value="{{.Data}}"></form>{{end}}`
	page := s.LazyPage(fstest.MapFS{"form": {Data: []byte(form)}}, "form")
	s.applied = e.Machine().Applied

	s.Mount("GET /motto", Access{}, func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		motto, _ := e.Setting(r.Context(), "motto") // unset at first
		return s.Render(w, r, v, View{Page: page, Data: string(motto)})
	})

	s.Mount("POST /motto", Access{Edits: true}, func(w http.ResponseWriter, r *http.Request, _ *Visit) error {
		if err := beforeWrite(); err != nil {
			return err
		}
		if err := e.SetSetting(r.Context(), "motto", []byte(r.PostFormValue("motto"))); err != nil {
			return err
		}
		http.Redirect(w, r, "/motto", http.StatusSeeOther)
		return nil
	})
}
