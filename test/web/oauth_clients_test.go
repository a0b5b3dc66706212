package web

import (
	"bufio"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// The library oauth4webapi knows only the URL of the calendars. Its user logs in with Chromium
// and a second factor.
func TestOAuthWithLibrary(t *testing.T) {
	t.Parallel()
	modules := harness.NPMPackage(t, "oauth4webapi@3.8.2")
	n := newOAuthNode(t)
	v := n.Visitor(harness.OAuthAnn)
	_, key, _ := strings.Cut(v.Post("/account/security/totp/new", "current="+password), `id="totp-secret">`)
	key, _, _ = strings.Cut(strings.ReplaceAll(key, " ", ""), "<")
	n.Has(v.Post("/account/security/totp", "code="+harness.TOTPCode(t, key, 0)), "200 OK")
	b := browserOn(n, t)
	program := need.CommandContext(t.Context(), t, "node", "testdata/oauth_client.mjs", modules,
		n.URL("/dav/"), harness.OAuthAnn)
	var failure strings.Builder
	program.Stderr = &failure
	out, err := program.StdoutPipe()
	n.Must(err)
	n.Must(program.Start())
	if lines := bufio.NewScanner(out); lines.Scan() {
		b.Open(strings.TrimPrefix(lines.Text(), b.URL))
		b.Turn("log in", chromedp.SetValue("[name=password]", password), browser.Click("main button.primary"))
		b.Until(`!!document.querySelector("[name=code]") && document.readyState == "complete"`)
		b.Turn("code", chromedp.SetValue("[name=code]", harness.TOTPCode(t, key, 1)), browser.Click("main button.primary"))
		b.Until(`!!document.querySelector("[value=allow]") && document.readyState == "complete"`)
		b.Accessible(browser.Checker(t), "oauth-consent")
		b.Do("allow", browser.Click("[value=allow]"))
		b.Until(`document.body?.innerText == "back in the program"`)
	}
	if err := program.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &failure)
	}
}

// Thunderbird installs the add-on, configures itself, and uses mail, calendars and contacts with
// one login.
func TestOAuthWithThunderbird(t *testing.T) {
	need.Long(t, "make davclients")
	n := newOAuthNode(t)
	n.Mail(harness.Stranger, "welcome", harness.OAuthAnn)
	n.Groupware(harness.OAuthAnn, "wedding")
	script := need.CommandContext(t.Context(), t, "dbus-run-session", "/usr/bin/python3",
		"testdata/dav/thunderbird.py", n.URL(""), harness.OAuthAnn, password, harness.Port(n.At("imap")), harness.Port(n.At("submission")))
	script.Env = append(os.Environ(), "HOME="+t.TempDir(), "SCRIPT=testdata/oauth_thunderbird.js")
	script.WaitDelay = patience
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if devices := n.Run("account device list " + harness.OAuthAnn); strings.Count(devices, `"program":"Thunderbird"`) != 1 {
		t.Errorf("want one device: %s", devices)
	}
	n.Has(n.IMAP("bob@b.example", password, "STATUS INBOX (MESSAGES)"), "MESSAGES 1")
}
