package test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// browser is Chromium without a window, which trusts any certificate.
type browser struct {
	t    *testing.T
	tab  context.Context // as long as the browser lives
	ctx  context.Context // as long as may be waited for one page
	stop context.CancelFunc
	url  string // of the node
}

// headlessShell is Debian's Chromium without the user interface, which takes half the processor
// time. Its wrapper in /usr/bin would not pass on the signal that ends it.
const headlessShell = "/usr/lib/chromium/chromium-headless-shell"

func newBrowser(t *testing.T, n *node, extra ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.IgnoreCertErrors,
		chromedp.Flag("lang", "en"), chromedp.UserDataDir(t.TempDir()))
	// Without a GPU, animations would take much of the tests' processor time.
	options = append(options, chromedp.Flag("disable-gpu", true),
		chromedp.Flag("force-prefers-reduced-motion", true),
		chromedp.WSURLReadTimeout(patience))
	if _, err := os.Stat(headlessShell); err == nil {
		options = append(options, chromedp.ExecPath(headlessShell))
	} else if _, err := exec.LookPath("chromium"); err != nil {
		need.Package(t, "Chromium", "chromium-headless-shell")
	}
	allocator, cancel := chromedp.NewExecAllocator(t.Context(), append(options, extra...)...)
	t.Cleanup(cancel)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	b := &browser{t: t, tab: ctx, ctx: ctx, stop: func() {}, url: "https://" + n.at("https")}
	b.do("start", chromedp.Navigate("about:blank")) // the browser lives as long as this context
	t.Cleanup(func() { b.stop() })
	return b
}

// do runs steps, one after the other.
func (b *browser) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	for _, step := range steps {
		if err := b.take(step); err != nil {
			text, _ := chromedp.Run(b.ctx, chromedp.Text("body"))
			b.t.Fatalf("%s: %v\n%s", what, err, text)
		}
	}
}

// take does a step, and again if the driver had found its element in a page that was replaced
// meanwhile: it fails then before it clicks or types.
func (b *browser) take(step chromedp.Action[chromedp.Void]) error {
	for begun := time.Now(); ; time.Sleep(backoff(begun)) {
		err := chromedp.Do(b.ctx, step)
		if err == nil || !strings.Contains(err.Error(), "node with given id") || time.Since(begun) > patience {
			return err
		}
	}
}

func (b *browser) open(path string) {
	b.t.Helper()
	b.stop()
	b.ctx, b.stop = context.WithTimeout(b.tab, 5*patience)
	b.do("open "+path, chromedp.Navigate(b.url+path), chromedp.WaitReady("main"))
}

// text waits until the page says something.
func (b *browser) text(want string) {
	b.t.Helper()
	await.Success(b.t, "the page", func() error {
		text, err := chromedp.Run(b.ctx, chromedp.Text("body"))
		return cmp.Or(err, contains(text, want))
	})
}

// contains returns an error that shows text unless it contains want.
func contains(text, want string) error {
	if strings.Contains(text, want) {
		return nil
	}
	return fmt.Errorf("no %q in:\n%s", want, text)
}

// absentFrom waits until the text of an element does not contain what.
func (b *browser) absentFrom(selector, what string) {
	b.t.Helper()
	await.True(b.t, what+" to disappear", func() bool {
		text, err := chromedp.Run(b.ctx, chromedp.Text(selector))
		return err == nil && !strings.Contains(text, what)
	})
}

// until waits until something is true of the page.
func (b *browser) until(expression string) {
	b.t.Helper()
	await.Success(b.t, expression, func() error {
		is, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](expression))
		if err != nil || is {
			return err
		}
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body?.innerText ?? ''"))
		return fmt.Errorf("it is false on this page:\n%s", text)
	})
}

func (b *browser) logIn(address, password string) {
	b.t.Helper()
	b.do("log in", chromedp.SetValue("[name=address]", address), chromedp.SetValue("[name=password]", password),
		chromedp.Click("main button.primary"))
}

// look is what somebody sees a page on.
type look struct {
	size, theme string
	width       int64
}

func (l look) String() string { return l.size + "-" + l.theme }

var looks = [...]look{{"desk", "light", 1280}, {"phone", "light", 390}, {"phone", "dark", 390}, {"desk", "dark", 1280}}

// as shows the page to a look. One that is wider than the screen is a defect.
func (b *browser) as(l look, name string) {
	b.t.Helper()
	b.do(name+" on "+l.String(), chromedp.EmulateViewport(l.width, 844))
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.theme}, {Name: "prefers-reduced-motion", Value: "reduce"}}}
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, media)
	overflow, evalErr := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("document.documentElement.scrollWidth > document.documentElement.clientWidth"))
	if err := errors.Join(err, evalErr); err != nil {
		b.t.Fatal(err)
	}
	if overflow {
		b.t.Errorf("%s is wider than %d", name, l.width)
	}
	if dir := os.Getenv("TRIVET_ARTIFACTS"); dir != "" {
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err := errors.Join(err, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name+"-"+l.String()+".png"), picture, 0o600)); err != nil {
			b.t.Fatal(err)
		}
	}
}

// shots shows the page to all looks, and keeps pictures in the folder that TRIVET_ARTIFACTS names.
func (b *browser) shots(name string) {
	b.t.Helper()
	for _, l := range looks {
		b.as(l, name)
	}
	b.do("the size of before", chromedp.EmulateViewport(1280, 844))
}

// Somebody logs in, looks at their account, reads the manual, changes the
// password and logs out; without any script.
func TestBrowserAccount(t *testing.T) {
	t.Parallel()
	n, _ := newTLSNode(t, "--resolver", "off")
	b := newBrowser(t, n)
	b.open("/account")
	b.text("Address") // the login page
	b.shots("login")
	b.logIn("admin@"+domain, "wrong")
	b.text("Address or password is wrong.")
	b.logIn("admin@"+domain, password)
	b.text("Your account")
	b.text("this browser")
	b.shots("account")
	b.open("/docs/reference")
	b.text("Exit status")
	b.shots("manual")
	b.open("/nothing")
	b.text("There is no such page.")

	b.open("/account")
	const next = "another horse battery staple"
	b.do("change the password", chromedp.SetValue("[name=current]", password), chromedp.SetValue("[name=new]", next),
		chromedp.SetValue("[name=again]", next), chromedp.Click("form[action='/account/password'] button"))
	b.text("The password is changed.")
	b.do("log out", chromedp.Click("form[action='/logout'] button"))
	b.text("Password")
	b.logIn("admin@"+domain, next)
	b.text("Inbox") // the first of the rooms
	// The session is in the state: it outlives the node, and ends when the password is changed elsewhere.
	n.kill()
	n.start()
	b.open("/account")
	b.text("Your account")
	n.command(password, "account", "password", "admin@"+domain, "--password-stdin")
	b.open("/account")
	b.text("Address")
}

// withoutScript has pages be shown by a browser that runs none.
func (b *browser) withoutScript() {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	if err != nil {
		b.t.Fatal(err)
	}
}
