package web

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// addTOTP logs in and switches a second factor on.
func addTOTP(v *harness.Caller, address string) {
	v.T.Helper()
	v.Ask("/login", "address", address, "password", password)
	_, page, _ := v.Ask("/account/security/totp/new", "name", "My phone", "current", password)
	secret := regexp.MustCompile(`id="totp-secret">([^<]+)<`).FindStringSubmatch(page)
	if secret == nil {
		v.T.Fatalf("no key in\n%s", page)
	}
	if _, page, _ = v.Ask("/account/security/totp", "code", harness.TOTPCode(v.T, strings.ReplaceAll(secret[1], " ", ""), 0)); !strings.Contains(page, "Your second factor works") {
		v.T.Fatalf("no second factor:\n%s", page)
	}
}

// No page tells whether there is an account, or whether it has a second factor: not by its status, its text or the time it takes, before and after whoever asks is slowed down.
func TestPagesTellNobodyWhoExists(t *testing.T) {
	// Not parallel: it compares response times.
	n, _ := harness.NewTLSNode(t, "--resolver", "off", "--ban-offences", "0", "--login-failures-per-network", "1000")
	there := []string{"ann", "former", "robot", "team", "alias", "admin", "careful"}
	for _, name := range []string{"ann", "former", "careful"} {
		n.Command(password, "account", "add", name+"@"+domain, "--password-stdin")
	}
	addTOTP(n.Caller(t), "careful@"+domain)
	n.Command("", "account", "disable", "former@"+domain)
	n.Command("", "account", "add", "robot@"+domain, "--service")
	n.Command("", "alias", "add", "alias@"+domain, "ann@"+domain)
	n.Command("", "group", "add", "team@"+domain, "ann@"+domain)

	wait := regexp.MustCompile(`in \d+ seconds`)
	// ask returns what is answered about an address, without the address itself.
	ask := func(path, name string) string {
		t.Helper()
		address, form := name+"@"+domain, url.Values(nil)
		if path == "/login" {
			form = url.Values{"address": {address}, "password": {"wrong"}}
		}
		var answer *http.Response
		var err error
		if form != nil {
			answer, err = http.PostForm("http://"+n.At("http")+path, form)
		} else {
			answer, err = http.Get("http://" + n.At("http") + path + url.QueryEscape(address))
		}
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.NewReplacer(address, "ADDRESS", url.QueryEscape(address), "ADDRESS").Replace(string(body))
		return fmt.Sprintln(answer.StatusCode, answer.Cookies(), wait.ReplaceAllString(text, "soon"))
	}
	for _, path := range []string{"/login", "/mail/config-v1.1.xml?emailaddress=", "/autodiscover/autodiscover.json/v1.0/"} {
		for try := range 8 { // the last ones are put off
			for _, name := range there {
				if got, want := ask(path, name), ask(path, fmt.Sprintf("nobody%s", name)); got != want {
					t.Fatalf("%s, try %d: of %s\n%s\nof who does not exist\n%s", path, try, name, got, want)
				}
			}
		}
	}

	n.Kill()
	n.Flags = append(n.Flags, "--login-throttle", "off")
	n.Start()
	refused := func(name string) time.Duration {
		began := time.Now()
		answer := ask("/login", name)
		took := time.Since(began)
		if !strings.HasPrefix(answer, "403 ") {
			t.Fatalf("a wrong password of %s is answered\n%s", name, answer)
		}
		return took
	}
	// Any one may take long on a busy machine, so the quickest of a round are compared, and a round that was disturbed says nothing.
	// What makes one of them longer is in every round.
	for deadline := time.Now().Add(patience); ; {
		known, careful, unknown := time.Hour, time.Hour, time.Hour
		for range 20 {
			known, careful, unknown = min(known, refused("ann")), min(careful, refused("careful")), min(unknown, refused("bob"))
		}
		told := fmt.Sprintf("a wrong password takes %v at least for an account, %v for one with a second factor, %v for none", known, careful, unknown)
		if max(known, careful, unknown) < min(known, careful, unknown)*5/4 {
			t.Log(told)
			break
		}
		if time.Now().After(deadline) {
			t.Fatal(told)
		}
	}
}
