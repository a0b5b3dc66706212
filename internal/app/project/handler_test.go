package project

import (
	"fmt"
	"strings"
	"testing"
)

func TestHandlerThatWouldNotRunIsRefused(t *testing.T) {
	const (
		assets = "assets.directory = 'public'\n"
		pages  = "pages_build_output_dir = 'public'\n"
	)
	for _, c := range []struct{ config, empty, option string }{
		{"site = {bucket = 'public', entry-point = 'guard'}", "guard/index.js", "site.entry-point"},
		{"site = {bucket = 'public', entry-point = 'unbuilt'}", "", "site.entry-point"},
		{"site = {bucket = 'public', entry-point = '.'}", "functions/_middleware.js", "site.entry-point"},
		{"site.bucket = 'public'", "workers-site/index.js", "site"},
		{"type = 'webpack'", "index.js", "type"},
		{"build.upload = {format = 'modules', main = './w.mjs'}", "", "build.upload"},
		{"env.production.site = {bucket = 'public', entry-point = 'guard'}", "", "site.entry-point"},
		{assets + "mian = 'src/guard.ts'", "", "mian"},
		{assets + "assets.main = 'guard.py'", "", "assets.main"},
		{assets + "future.handlers = [{from = 'guard'}]", "guard/lib.rs", "future"},
		{assets + "entry = 'src/guard'", "src/guard.ts", "entry"},
		{assets + "assets.run_worker_first = ['/members/*']", "", "assets.run_worker_first"},
		{assets + "env.live.main = 'w.js'", "w.js", "env.live.main"},
		{pages + "main = 'w.js'", "w.js public/_worker.js", "main"},

		{"name = 'guard'\nzone_id = ''\nfuture = 'on'\nroutes = ['example.org/a.js']", "guard/a.js", ""},
		{"site.bucket = 'public'", "", ""},
		{"site = {bucket = 'public', entry-point = 'guard'}", "app.ts", ""},
		{"main = 'w.js'\nsite = {bucket = 'public', entry-point = '.'}", "w.js", ""},
		{assets + "build = {command = 'node build.js', cwd = '.'}\nvars.A = 'a.js'", "build.js", ""},
		{assets + "services = [{binding = 'S', service = 'guard'}]", "guard/index.js", ""},
		{assets + "build.publish = 'public'\nassets.run_worker_first = false", "public/index.js", ""},
		{assets + "env.staging.main = 'w.js'", "w.js", ""},
		{pages + "main = 'public/_worker.js'", "public/_worker.js/index.js", ""},
	} {
		_, err := Open(folderOf(files{"wrangler.toml": c.config}, "public/index.html "+c.empty), Options{})
		if c.option == "" && err != nil {
			t.Errorf("%s: got %v, want no error", c.config, err)
		}
		if c.option != "" && !strings.Contains(fmt.Sprint(err), fmt.Sprintf("%q", c.option)) {
			t.Errorf("%s: got %v, want a refusal that names %s", c.config, err, c.option)
		}
	}
}

func TestHandlerInUnreadConfigurationIsRefused(t *testing.T) {
	config := files{"wrangler.live.toml": "site = {bucket = 'public', entry-point = 'guard'}"}

	_, err := Open(folderOf(config, "public/index.html"), Options{})
	if want := "--config wrangler.live.toml"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want the advice %s", err, want)
	}
}
