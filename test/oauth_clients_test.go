package test

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
)

// The library oauth4webapi knows only the URL of the calendars. Its user logs in with Chromium
// and a second factor.
func TestOAuthWithLibrary(t *testing.T) {
	t.Parallel()
	modules := npmPackage(t, "oauth4webapi@3.8.2")
	n := newOAuthNode(t)
	v := n.visitor(oauthAnn)
	_, key, _ := strings.Cut(v.post("/account/security/totp/new", "current="+password), `id="totp-secret">`)
	key, _, _ = strings.Cut(strings.ReplaceAll(key, " ", ""), "<")
	n.has(v.post("/account/security/totp", "code="+code(t, key, 0)), "200 OK")
	b := n.browser(t)
	program := exec.CommandContext(t.Context(), "node", "testdata/oauth_client.mjs", modules,
		n.url("/dav/"), oauthAnn)
	var failure strings.Builder
	program.Stderr = &failure
	out, err := program.StdoutPipe()
	n.must(err)
	n.must(program.Start())
	if lines := bufio.NewScanner(out); lines.Scan() {
		b.open(strings.TrimPrefix(lines.Text(), b.url))
		b.turn("log in", chromedp.SetValue("[name=password]", password), chromedp.Click("main button.primary"))
		b.until(`!!document.querySelector("[name=code]") && document.readyState == "complete"`)
		b.turn("code", chromedp.SetValue("[name=code]", code(t, key, 1)), chromedp.Click("main button.primary"))
		b.until(`!!document.querySelector("[value=allow]") && document.readyState == "complete"`)
		b.accessible(checker(t), "oauth-consent")
		b.do("allow", chromedp.Click("[value=allow]"))
		b.until(`document.body?.innerText == "back in the program"`)
	}
	if err := program.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &failure)
	}
}

// Thunderbird installs the add-on, configures itself, and uses mail, calendars and contacts with
// one login.
func TestOAuthWithThunderbird(t *testing.T) {
	need.Variable(t, "TRIVET_DAV_DESKTOPS", "make davclients")
	n := newOAuthNode(t)
	n.mail(peopleStranger, "welcome", oauthAnn)
	n.groupware(oauthAnn, "wedding")
	script := exec.CommandContext(t.Context(), "dbus-run-session", "/usr/bin/python3",
		"testdata/dav/thunderbird.py", n.url(""), oauthAnn, password, port(n.at("imap")), port(n.at("submission")))
	script.Env = append(os.Environ(), "HOME="+t.TempDir(), "SCRIPT=testdata/oauth_thunderbird.js")
	script.WaitDelay = patience
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if devices := n.run("account device list " + oauthAnn); strings.Count(devices, `"program":"Thunderbird"`) != 1 {
		t.Errorf("want one device: %s", devices)
	}
	n.has(n.imap("bob@b.example", password, "STATUS INBOX (MESSAGES)"), "MESSAGES 1")
}
