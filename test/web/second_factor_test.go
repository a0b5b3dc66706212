package web

import (
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/webauthn"
	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// isIn waits until somebody is logged in, wherever that leads to.
func isIn(b *browser.Browser) {
	b.T.Helper()
	b.Until("!location.pathname.startsWith('/login')")
	b.Open("/account")
	b.Text("Where you are logged in")
}

// Somebody switches a second factor on, logs in with it and with a recovery code, makes an app password, guesses too
// often, and is helped by the administrator; all without script.
func TestBrowserSecondFactor(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	b := browser.New(t, n)
	b.WithoutScript()
	admin := "admin@" + domain
	b.Open("/account/security")
	b.LogIn(admin, password)
	b.Text("your password alone")
	b.Shots("security")
	b.Do("begin", chromedp.SetValue("form[action$='totp/new'] [name=name]", "My phone"), chromedp.SetValue("form[action$='totp/new'] [name=current]", password),
		browser.Click("form[action$='totp/new'] button"), chromedp.WaitVisible("#totp-secret"))
	b.Shots("totp")
	key := strings.ReplaceAll(b.TextOf("#totp-secret"), " ", "")
	b.Do("the first code", chromedp.SetValue("[name=code]", harness.TOTPCode(t, key, -1)), browser.Click("main button.primary"), chromedp.WaitVisible(".codes"))
	b.Shots("recovery-codes")
	recovery := b.TextOf(".codes li:nth-child(4) code")
	b.Do("on", browser.Click("main a.primary"))
	b.Text("My phone")
	b.Text("10 recovery codes are left")
	b.Shots("security-on")
	if n.IMAPOpens(admin, password) {
		t.Error("the password opens IMAP without the second factor")
	}
	b.Open("/account")
	b.Text("mail clients and SQL need one")
	b.Unfold("#app-passwords")
	b.Do("an app password", chromedp.SetValue("#app-passwords [name=name]", "Laptop"), chromedp.SetValue("#app-passwords [name=current]", password),
		browser.Click("#app-passwords form.stack button"), chromedp.WaitVisible(".secret"))
	b.Shots("app-password")
	if !n.IMAPOpens(admin, b.TextOf(".secret")) {
		t.Error("the app password does not open IMAP")
	}

	logOut := func() {
		t.Helper()
		b.Open("/account")
		b.LogOut()
		b.LogIn(admin, password)
		b.Text("One more step")
	}
	show := func(code string) {
		t.Helper()
		b.Turn("show "+code, chromedp.SetValue("[name=code]", code), browser.Click("form:has([name=code]) button"))
	}
	logOut()
	b.Shots("second")
	show("000000")
	b.Text("This code is wrong")
	now := harness.TOTPCode(t, key, 0)
	show(now)
	isIn(b)
	logOut()
	show(now)
	b.Text("used before")
	show(strings.ToUpper(recovery))
	isIn(b)
	logOut()
	show(recovery)
	b.Text("This code is wrong")
	// The first lockout is a second and may be over before the next guess; each further one
	// doubles.
	for tries := 0; tries < 12 && !strings.Contains(b.TextOf("body"), "Too many"); tries++ {
		show("000000")
	}
	b.Text("Too many failed logins")
	b.Shots("second-throttled")
	b.Open("/account") // still at the door
	b.Text("Password")

	if out := string(n.Command("", "account", "2fa", "list", admin)); !strings.Contains(out, `"My phone"`) || !strings.Contains(out, `"recovery_codes": 9`) && !strings.Contains(out, `"recovery_codes":9`) || strings.Contains(out, key) {
		t.Errorf("factor list: %s", out)
	}
	n.Command("", "account", "2fa", "remove", admin)
	b.LogIn(admin, password)
	isIn(b)
	if !n.IMAPOpens(admin, password) {
		t.Error("the password does not open IMAP after the second factor is gone")
	}
}

// Somebody makes a passkey and logs in with it. Chromium has a device for that which is not there. A passkey is of a name, so not of 127.0.0.1.
func TestBrowserPasskey(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off", "--hostname", "mx1.localhost")
	b := browser.New(t, n)
	_, port, err := net.SplitHostPort(n.At("http"))
	if err != nil {
		t.Fatal(err)
	}
	b.URL = "http://mx1.localhost:" + port
	if _, err := chromedp.Call(b.Ctx, webauthn.Enable, webauthn.EnableParams{}); err != nil {
		t.Fatal(err)
	}
	device, err := chromedp.Call(b.Ctx, webauthn.AddVirtualAuthenticator, webauthn.AddVirtualAuthenticatorParams{Options: &webauthn.VirtualAuthenticatorOptions{
		Protocol: webauthn.AuthenticatorProtocolCtap2, Transport: webauthn.AuthenticatorTransportInternal, HasResidentKey: true, HasUserVerification: true,
		IsUserVerified: true, AutomaticPresenceSimulation: true}})
	if err != nil {
		t.Fatal(err)
	}
	b.Open("/account/security")
	b.LogIn("admin@"+domain, password)
	b.Do("begin", chromedp.SetValue("form[action$='passkey/new'] [name=name]", "My key"), chromedp.SetValue("form[action$='passkey/new'] [name=current]", password),
		browser.Click("form[action$='passkey/new'] button"), chromedp.WaitVisible("tv-passkey button"))
	b.Shots("passkey")
	b.Do("make it", browser.Click("tv-passkey button"), chromedp.WaitVisible(".codes"))
	// The passkey survives when the service takes the node's name, and when it takes another.
	for _, service := range []string{"mx1.localhost", "mail.localhost"} {
		n.Command("", "cluster", "name", service)
		b.Open("/account")
		b.LogOut()
		b.LogIn("admin@"+domain, password)
		b.Do("is asked", chromedp.WaitVisible("tv-passkey button"))
		b.Shots("second-passkey")
		b.Do("show it", browser.Click("tv-passkey button"))
		isIn(b)
	}
	// Without the key, and with an answer made up, nobody gets in.
	b.LogOut()
	if _, err := chromedp.Call(b.Ctx, webauthn.SetResponseOverrideBits, webauthn.SetResponseOverrideBitsParams{AuthenticatorID: device.AuthenticatorID, IsBogusSignature: harness.Ptr(true)}); err != nil {
		t.Fatal(err)
	}
	b.LogIn("admin@"+domain, password)
	b.Do("a signature that is none", chromedp.WaitVisible("tv-passkey button"), browser.Click("tv-passkey button"))
	b.Text("This passkey was not accepted")
	where, err := chromedp.Run(b.Ctx, chromedp.Location())
	if u, parseErr := url.Parse(where); err != nil || parseErr != nil || u.Path != "/login/second" {
		t.Errorf("at %s, %v", where, err)
	}
}
