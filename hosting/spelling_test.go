package hosting

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/fcgi"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/app/workers"
)

const secret = "for members only"

// guardedPaths are the paths of the files with the secret.
var guardedPaths = []string{"/members/list.csv", "/members/", "/für (@uns)/a b.png"}

// withSecrets adds the files of guardedPaths below public/.
func withSecrets(deployment files) files {
	for _, name := range []string{"members/list.csv", "members/index.html", "members/404.html",
		"für (@uns)/a b.png"} {
		deployment[publicFolder+name] = secret
	}
	return deployment
}

// workerWith returns a Workers project with a value for run_worker_first.
func workerWith(first string) files {
	return files{"app.js": "", workers.ManifestFile: `{"routing": {"html": "auto-trailing-slash",
		"not_found": "404-page", "worker_first": ` + first + `}}`}
}

// respell returns a path that some server takes for the given one.
func respell(random *rand.Rand, name string) string {
	sometimes := func(usual string, others ...string) string {
		if random.IntN(4) > 0 {
			return usual
		}
		return others[random.IntN(len(others))]
	}
	name = sometimes(name, norm.NFD.String(name), strings.ToUpper(name), strings.TrimSuffix(name, "/"))
	spelled := sometimes("/", "//", "//x/", "/%2F", "/./", "/x/../", "/;x/", "/;%2Fx/", "/index.php/")
	for _, c := range []byte(name[1:]) {
		switch {
		case c == '/':
			spelled += sometimes("/", "//", "%2F", "%2f", `\`, "%5C", "/%2e/", ";x/", ";%2Fx/", "%252F")
		case c <= ' ' || c > '~' || random.IntN(12) == 0:
			spelled += fmt.Sprintf(sometimes("%%%02X", "%%%02x"), c)
		default:
			spelled += string(c)
		}
	}
	return spelled + sometimes("", "/", "/.", ";x", "%00", "index.html", "index", ".html", "?a")
}

// browse returns the body at a path, after redirects.
func (f *fixture) browse(target string, fields ...string) string {
	for range 5 {
		r := request("GET", www+target, "", fields...)
		w := httptest.NewRecorder()
		handler, _ := f.server.Route(r)
		handler.ServeHTTP(w, r)
		target = w.Header().Get("Location")
		if target == "" {
			return w.Body.String()
		}
	}
	f.T.Fatalf("%s redirects in a loop", target)
	return ""
}

// checkSpellings checks that no spelling gives the secret to a crawler, which the guards of these
// tests refuse, and that many give it to others.
func (f *fixture) checkSpellings(prefix string) {
	f.T.Helper()
	const runs = 500
	random := rand.New(rand.NewPCG(1, 2))
	reached := 0
	for i := range runs {
		spelled := respell(random, prefix+guardedPaths[i%len(guardedPaths)])
		if f.browse(spelled, "User-Agent: crawler") == secret {
			f.T.Fatalf("%s gets past the guard", spelled)
		}
		if f.browse(spelled) == secret {
			reached++
		}
	}
	if reached < runs/5 {
		f.T.Errorf("only %d of %d spellings lead to a file", reached, runs)
	}
}

// guardingApp returns an application that checks the path as JavaScript sees it, and then asks for
// the file at the URL that forward makes of it.
func guardingApp(forward func(*url.URL) string) func(http.ResponseWriter, *http.Request, *Visit) {
	closed := regexp.MustCompile(`^(/by-app)?/(members|f%C3%BCr%20\(@uns\))/`)
	return func(w http.ResponseWriter, r *http.Request, v *Visit) {
		to, err := url.Parse(forward(r.URL))
		if err != nil || closed.MatchString(r.URL.EscapedPath()) && r.UserAgent() == "crawler" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		v.Files().ServeHTTP(w, request("GET", www+to.RequestURI(), ""))
	}
}

func TestNoSpellingGetsPastAnApplication(t *testing.T) {
	for name, deployment := range map[string]files{
		"app.js":         {"app.js": ""},
		"Worker first":   workerWith(`["/*"]`),
		"routes":         workerWith(`["/members/*", "/für*", "/by-app/*"]`),
		"encoded routes": workerWith(`["/members/*", "/f%C3%BCr*", "/by-app/*"]`),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, withSecrets(deployment))
			f.server.cfg.App = guardingApp(func(u *url.URL) string { return www + u.RequestURI() })
			f.checkSpellings("")
			f.get(307, www+"/%6dembers%2Flist.csv?a").hasField("Location", "/members/list.csv?a")

			f.server.cfg.App = guardingApp((*url.URL).EscapedPath) // in which //x is a host
			f.checkSpellings("")

			f.server.cfg.App = guardingApp(func(u *url.URL) string {
				return www + "/" + strings.TrimPrefix(u.EscapedPath()[1:], "by-app/")
			})
			f.checkSpellings("/by-app")

			f.server.cfg.App = guardingApp(func(u *url.URL) string {
				return strings.TrimPrefix(u.EscapedPath(), "/by-app")
			})
			f.get(307, www+"/by-app//x/members/list.csv")

			f.server.cfg.App = guardingApp(func(u *url.URL) string { // decodes after its check
				return canonicalURL(strings.TrimPrefix(u.Path, "/by-app"), "").String()
			})
			f.checkSpellings("/by-app")
		})
	}
}

func TestNoSpellingGetsPastAnApplicationThatAddsAPrefix(t *testing.T) {
	f := newFixture(t, files{"app.js": "", "public/en/members/list.csv": secret})
	f.server.cfg.App = guardingApp(func(u *url.URL) string { return path.Join("/en", u.Path) })
	f.get(200, www+"/members/list.csv").hasBody(secret)
	f.get(307, www+"/%6dembers/list.csv").hasField("Location", "/members/list.csv")
}

func TestNoRewriteGetsPastAWorkersRoute(t *testing.T) {
	deployment := withSecrets(workerWith(`["/members/*", "/für*"]`))
	deployment["_redirects"] = "/en/* /:splat 200\n/gone/* /:splat 410"
	f := newFixture(t, deployment)
	f.server.cfg.App = guardingApp(func(u *url.URL) string { return www + u.RequestURI() })
	f.checkSpellings("/en")
	f.get(410, www+"/gone/members/list.csv").hasBody("Gone\n")
}

func TestApplicationKeepsItsOwnSpellings(t *testing.T) {
	f := newFixture(t, files{"app.js": "", "public/index.html": "home", "public/a&b.txt": "file",
		"site.toml": `fallback = "/index.html"`})
	f.get(200, www+"/bands/AC%2FDC").hasBody("home")
	f.server.cfg.App = guardingApp(func(*url.URL) string { return "/a%26b.txt" })
	f.get(200, www+"/download").hasBody("file")
	f.server.cfg.App = guardingApp(func(*url.URL) string { return "/a&b.txt" })
	f.get(200, www+"/bands/AC%2FDC").hasBody("file")
}

func guardingRules(prefix string) string {
	const rule = "[[rule]]\npath = '%s/%s/*'\ndeny-agents = ['crawler']\n"
	return fmt.Sprintf(rule+rule, prefix, "members", prefix, "für (@uns)")
}

// lenientProgram reads paths like a servlet container on Windows, or a front controller.
func lenientProgram(w http.ResponseWriter, r *http.Request) {
	name, _ := url.PathUnescape(regexp.MustCompile(`;[^/]*`).ReplaceAllString(r.URL.EscapedPath(), ""))
	name = path.Clean(norm.NFC.String(strings.ToLower(strings.ReplaceAll(name, `\`, "/"))))
	for _, guarded := range guardedPaths {
		if strings.TrimPrefix(name, "/index.php") == path.Clean(guarded) {
			io.WriteString(w, secret)
		}
	}
}

func TestNoSpellingGetsPastARule(t *testing.T) {
	t.Run("files", func(t *testing.T) {
		f := newFixture(t, withSecrets(files{"site.toml": guardingRules(""),
			"_redirects": "/en/* /:splat 200"}))
		f.checkSpellings("")
		f.checkSpellings("/en")
	})
	t.Run("proxy", func(t *testing.T) {
		f := newFixture(t, files{"index.html": ""})
		f.addUpstream("trusted", "program:80", lenientProgram)
		f.checkUpstream("proxy = ['http://program:80']")
	})
	t.Run("FastCGI", func(t *testing.T) {
		f := newFixture(t, files{"index.html": ""})
		root := t.TempDir()
		f.Must(os.CopyFS(root, fstest.MapFS{"index.php": {}, "members/index.php": {},
			"members/list.csv": {Data: []byte(secret)}}))
		l, err := net.Listen("tcp", "127.0.0.1:0")
		f.Must(err)
		defer l.Close()
		go fcgi.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if fcgi.ProcessEnv(r)["SCRIPT_FILENAME"] == root+"/members/index.php" {
				io.WriteString(w, secret)
			} else {
				lenientProgram(w, r)
			}
		}))
		f.upstreams["trusted program:9000"] = &httptest.Server{Listener: l}
		f.checkUpstream("proxy = ['fastcgi://program:9000']\nroot = '" + root + "'")
	})
}

// checkUpstream checks the spellings for a rule's upstream, with and without a stripped prefix.
func (f *fixture) checkUpstream(rule string) {
	f.setRules(guardingRules("") + "[[rule]]\n" + rule)
	f.checkSpellings("")
	f.setRules(guardingRules("/app") + "[[rule]]\nstrip = '/app'\n" + rule)
	f.checkSpellings("/app")
	f.checkSpellings("")
}

func TestPlaceholderOfARuleMatchesAnEncodedSlash(t *testing.T) {
	f := newFixture(t, files{"site.toml": `rule = [{path = "/bands/:name/fees", deny = true}]`})
	f.get(403, www+"/bands/AC%2FDC/fees")
}

func TestForcedRedirectHidesOtherSpellings(t *testing.T) {
	f := newFixture(t, withSecrets(files{"_redirects": "/members/* /closed 302!"}))
	f.get(302, www+"//members/list.csv")
}
