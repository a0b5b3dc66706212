package hosting

import (
	"net/http"
	"testing"
	"time"

	"trivet/storage"
)

// newLiveFixture is like newFixture, but replaced deployments get their period of grace.
func newLiveFixture(t *testing.T, deployment files) *fixture {
	f := newFixture(t, files{"old.css": ""})
	f.Clock.Set(time.Since(f.Clock.Now()))
	f.get(200, www+"/old.css")
	f.deploy(deployment)
	f.get(200, www+"/old.css")
	return f
}

func TestFileThatCodeCouldGuardDoesNotLinger(t *testing.T) {
	for name, deployment := range map[string]files{
		"app.js": {"app.js": ""}, "Worker": workerWith(`["/members/*"]`),
	} {
		t.Run(name, func(t *testing.T) {
			deployment["public/members/plan.png"] = secret
			f := newLiveFixture(t, deployment)
			f.get(200, www+"/members/plan.png")
			delete(deployment, "public/members/plan.png")
			f.deploy(deployment)
			f.get(404, www+"/members/plan.png")
			f.deploy(files{"index.html": ""})
			f.get(404, www+"/members/plan.png")
		})
	}
}

func TestRemovedFileDoesNotOutlastItsRestriction(t *testing.T) {
	for name, restrict := range map[string]func(*fixture, bool){
		"rule": func(f *fixture, on bool) {
			f.setRules(map[bool]string{true: `rule = [{allow = ["accounts"]}]`}[on])
		},
		"environment": func(f *fixture, on bool) {
			f.Must(f.Sites.Configure(f.T.Context(),
				storage.SiteChange{Site: f.site, Environment: storage.Production, Public: new(!on)}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLiveFixture(t, files{"plan.png": secret})
			restrict(f, true)
			f.deploy(files{"index.html": ""})
			f.get(401, www+"/plan.png")
			restrict(f, false)
			f.get(404, www+"/plan.png")
			f.server = New(f.server.cfg) // as after a restart
			f.get(404, www+"/plan.png")
		})
	}
}

func TestRedirectedFileDoesNotLinger(t *testing.T) {
	f := newLiveFixture(t, files{"plan.png": secret, "_redirects": "/plan.png /closed 302!"})
	f.deploy(files{"index.html": ""})
	f.get(404, www+"/plan.png")
}

func TestFileUnderARuleDoesNotLinger(t *testing.T) {
	f := newLiveFixture(t, files{"plan.png": secret,
		"site.toml": `rule = [{path = "/plan.png", allow = ["accounts"]}]`})
	f.deploy(files{"index.html": ""})
	f.get(404, www+"/plan.png", basic(f.ann.Address, password))
}

func TestFileOfTheNextDeploymentWaitsForItsApplication(t *testing.T) {
	const name = "/plan.3f9a1c0b.png"
	f := newFixture(t, files{"app.js": ""})
	f.server.cfg.App = func(w http.ResponseWriter, r *http.Request, v *Visit) {
		f.deploy(files{"app.js": "", "public" + name: secret})
		v.Files().ServeHTTP(w, r)
	}
	f.get(307, www+name).hasField("Location", name)
}
