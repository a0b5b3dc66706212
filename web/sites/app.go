package sites

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"trivet/app/monitor"
	"trivet/web"
)

const (
	appTab      = "app"
	shownTraces = 20
)

// application holds the data of the application tab for one environment.
type application struct {
	monitor.Report
	Silent   []string
	Selected *monitor.Trace
	Settings struct {
		Variables map[string]string
		Secrets   []string
	}
}

func (application) Millis(d time.Duration) string { return monitor.Millis(d) }

// Percent returns d as a percentage of the selected trace's duration, at least 0.5 so that it is
// visible.
func (a application) Percent(d time.Duration) float64 {
	return max(0.5, float64(100*d/max(a.Selected.Duration, 1)))
}

func (p *pages) loadApp(r *http.Request, v *web.Visit, data *view) error {
	a, in := &data.App, input{"name": data.Site.Name, "environment": data.Form.Get("on")}
	if err := p.backend.Operate(r.Context(), v.Account, "site.app.report", in, a); err != nil {
		return err
	}
	if trace, kept := a.Trace(r.URL.Query().Get("trace")); kept {
		a.Selected = &trace
	}
	a.Traces, data.Log.Silent = a.Traces[:min(len(a.Traces), shownTraces)], a.Silent
	if !data.Owns {
		return nil
	}
	return p.backend.Operate(r.Context(), v.Account, "site.app.show", in, &a.Settings)
}

// variableInput builds the input of site.set from a form.
func variableInput(form url.Values) input {
	in := input{"environment": form.Get("on")}
	value := input{form.Get("key"): strings.ReplaceAll(form.Get("value"), "\r\n", "\n")}
	switch {
	case form.Has("unset"):
		in["unset"] = form["unset"]
	case form.Has("secret"):
		in["secrets"] = value
	default:
		in["variables"] = value
	}
	return in
}
