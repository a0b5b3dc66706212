package hosting

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func (all files) onDisk(t *testing.T) string {
	root := t.TempDir()
	for name, content := range all {
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func (f *fixture) lastLogged() string {
	entries := f.log.Snapshot().Entries
	return entries[len(entries)-1].Text
}

func TestRootAloneServesFolder(t *testing.T) {
	f := newFixture(t, files{"media/deployed.txt": secret})
	root := files{"media/a.png": "picture", "media/a.map": "{}",
		"media/page": "<html><script>", "media/help/index.html": "help",
		"media/.env": secret, "media/a.php": secret, "media/wiki/index.php": secret, "media/a.bak": secret,
		"media/staff/a.txt": secret, "settings.py": secret}.onDisk(t)
	f.Must(os.Symlink(files{"key": secret}.onDisk(t)+"/key", root+"/media/link"))
	f.record("trusted")
	f.setRules(fmt.Sprintf(`rule = [{path = "/*/staff/*", deny = true}, {path = "/media/*", root = %[1]q},
		{path = "/files/*", root = "%[1]s/media", strip = "/files"}, {proxy = ["http://app.test"]}]`, root))

	for _, prefix := range []string{www + "/media", www + "/files"} {
		f.get(200, prefix+"/a.png").hasBody("picture").hasField("Content-Type", "image/png")
		f.get(200, prefix+"/a.map").hasField("Content-Type", "application/json") // as in a deployment
		f.get(206, prefix+"/a.png", "Range: bytes=0-2").hasBody("pic")
		f.get(200, prefix+"/page").hasField("Content-Type", "application/octet-stream")
		f.get(200, prefix+"/help/").hasBody("help")
		f.get(308, prefix+"/help").hasField("Location", strings.TrimPrefix(prefix, www)+"/help/")
		f.send(405, request("POST", prefix+"/a.png", ""))
		f.get(403, prefix+"/staff/a.txt")
		f.get(400, prefix+"/../settings.py")
		for path := range strings.FieldsSeq("/ /absent /deployed.txt /.env /a.php /a.php/b /wiki /wiki/ /a.bak /a.png/ /link") {
			f.get(404, prefix+path)
		}
		if got := f.lastLogged(); !strings.Contains(got, "a link leads out of root") {
			t.Errorf("the log says %q of the link", got)
		}
	}
	f.get(200, www+"/settings.py").hasBody("")
}

func TestLogSaysWhyIndexPHPAnswers(t *testing.T) {
	root := files{"my.pharmacy.pdf": "", "help/index.html": ""}.onDisk(t)
	for name, want := range map[string]string{
		"/my.pharmacy.pdf": "its name is that of", "/help/": "index.html is not served", "/2026/a-post/": "",
	} {
		if got := whyNotServed(root, name); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestDeploymentNamesWhatRulesHide(t *testing.T) {
	f := newFixture(t, nil)
	f.record("trusted")
	f.setRules(`rule = [{path = "/blog/*", proxy = ["http://app.test"]}]`)
	deployment := files{"index.html": "", "blog/proof.html": "proof", "blog/shown.html": "shown", "shop/a.txt": "", "blog/a b.txt": "",
		"site.toml": `rule = [{path = "/shop/*", proxy = ["http://shop.test"]}]`,
		"_redirects": `/blog/old /new 301
			/blog/:year/* /new 301
			/blog/forced /new 301!
			/blog/shown.html /blog/shown.html 200!
			/* /index.html 200`}
	number := f.store(deployment)
	site, err := f.Sites.ByName(t.Context(), "www")
	f.Must(err)
	d, err := f.server.Load(t.Context(), site, number)
	f.Must(err)

	got := strings.Join(d.Hidden(site), "\n")
	for _, want := range []string{"files: /blog/a b.txt, /blog/proof.html, /shop/a.txt;", "'/blog/a%20b.txt /blog/a%20b.txt 200!'",
		"_redirects: /blog/old, /blog/:year/*;"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	deployment["_redirects"] += "\n/blog/a%20b.txt /blog/a%20b.txt 200!"
	deployment["blog/a b.txt"] = "advised"
	f.deploy(deployment)
	f.get(200, www+"/blog/a%20b.txt").hasBody("advised")
	f.get(200, www+"/blog/proof.html").hasBody("")
	f.get(200, www+"/blog/old").hasBody("")
	f.get(200, www+"/blog/shown.html").hasBody("shown")
	f.get(301, www+"/blog/forced")
}
