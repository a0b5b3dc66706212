package browser

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// Browser is Chromium without a window, which trusts any certificate.
type Browser struct {
	T    *testing.T
	Tab  context.Context // as long as the browser lives
	Ctx  context.Context // as long as may be waited for one page
	Stop context.CancelFunc
	URL  string // of the node

	dialogs *dialogs
}

// headlessShell is Debian's Chromium without the user interface, which takes half the processor
// time. Its wrapper in /usr/bin would not pass on the signal that ends it.
const headlessShell = "/usr/lib/chromium/chromium-headless-shell"

// New starts a browser for the pages of a node, until the test ends.
func New(t *testing.T, n *harness.Node, extra ...chromedp.ExecAllocatorOption) *Browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.IgnoreCertErrors,
		chromedp.Flag("lang", "en"), chromedp.UserDataDir(t.TempDir()))
	// Without a GPU, animations would take much of the tests' processor time.
	options = append(options, chromedp.Flag("disable-gpu", true),
		chromedp.Flag("force-prefers-reduced-motion", true),
		chromedp.WSURLReadTimeout(harness.Patience))
	program := headlessShell
	if _, err := os.Stat(program); err != nil {
		program = "chromium"
	}
	options = append(options, chromedp.ExecPath(need.Program(t, program)))
	allocator, cancel := chromedp.NewExecAllocator(t.Context(), append(options, extra...)...)
	t.Cleanup(cancel)
	return openTab(t, allocator, "https://"+n.At("https"))
}

// NewTab opens another tab of the browser, which has the same login.
func (b *Browser) NewTab() *Browser {
	b.T.Helper()
	return openTab(b.T, b.Tab, b.URL)
}

func openTab(t *testing.T, parent context.Context, url string) *Browser {
	t.Helper()
	b := &Browser{T: t, Stop: func() {}, URL: url, dialogs: &dialogs{}}
	ctx, cancel := chromedp.NewContext(parent, chromedp.WithListener(func(event any) { b.answer(event) }))
	t.Cleanup(cancel)
	b.Tab, b.Ctx = ctx, ctx
	b.Do("start", chromedp.Navigate("about:blank")) // the browser lives as long as this context
	t.Cleanup(func() { b.Stop() })
	return b
}

// Do runs steps, one after the other.
func (b *Browser) Do(what string, steps ...chromedp.Action[chromedp.Void]) {
	b.T.Helper()
	for _, step := range steps {
		if err := b.take(step); err != nil {
			text, _ := chromedp.Run(b.Ctx, chromedp.Text("body"))
			b.T.Fatalf("%s: %v\n%s", what, err, text)
		}
	}
}

// staleElement matches Chromium's errors for an element that has left its page.
var staleElement = regexp.MustCompile(`(?i)node with given id|node is detached`)

// take does a step, and again if its element or page was replaced meanwhile. The driver then fails
// before it clicks or types.
func (b *Browser) take(step chromedp.Action[chromedp.Void]) error {
	for begun := time.Now(); ; time.Sleep(harness.Backoff(begun)) {
		err := chromedp.Do(b.Ctx, step)
		if err == nil || !staleElement.MatchString(err.Error()) || time.Since(begun) > harness.Patience {
			return err
		}
	}
}

// Open loads a page of the node.
func (b *Browser) Open(path string) {
	b.T.Helper()
	b.Stop()
	b.Ctx, b.Stop = context.WithTimeout(b.Tab, 5*harness.Patience)
	b.Do("open "+path, chromedp.Navigate(b.URL+path), chromedp.WaitReady("main"))
}

// Text waits until the page has loaded and says something.
func (b *Browser) Text(want string) {
	b.T.Helper()
	await.Success(b.T, "the page", func() error {
		text, err := b.read("body")
		return cmp.Or(err, harness.Contains(text, want))
	})
}

// TextOf waits until the page has loaded, and returns the text of an element.
func (b *Browser) TextOf(selector string) (text string) {
	b.T.Helper()
	await.Success(b.T, selector, func() (err error) {
		text, err = b.read(selector)
		return err
	})

	return strings.TrimSpace(text)
}

// absentFrom waits until the text of an element does not contain what.
func (b *Browser) absentFrom(selector, what string) {
	b.T.Helper()
	await.True(b.T, what+" to disappear", func() bool {
		text, err := b.read(selector)
		return err == nil && !strings.Contains(text, what)
	})
}

// Until waits until something is true of the page.
func (b *Browser) Until(expression string) {
	b.T.Helper()
	await.Success(b.T, expression, func() error {
		is, err := chromedp.Run(b.Ctx, chromedp.Evaluate[bool](expression))
		if err != nil || is {
			return err
		}
		text, _ := chromedp.Run(b.Ctx, chromedp.Evaluate[string]("document.body?.innerText ?? ''"))
		return fmt.Errorf("it is false on this page:\n%s", text)
	})
}

// LogOut logs out through the user's menu.
func (b *Browser) LogOut() {
	b.T.Helper()
	b.Do("log out", Click("#user-menu summary"), Click("[action='/logout'] button"),
		chromedp.WaitVisible("[name=password]"))
}

// LogIn sends the login form, and waits for the page that answers it.
func (b *Browser) LogIn(address, password string) {
	b.T.Helper()
	b.Do("log in", chromedp.SetValue("[name=address]", address), chromedp.SetValue("[name=password]", password))
	b.Turn("log in", Click("main button.primary"))
}

// Look describes the screen on which a page is shown.
type Look struct {
	Size, Theme string
	Width       int64
}

func (l Look) String() string { return l.Size + "-" + l.Theme }

// Looks cover both sizes and both themes. OtherLooks are the remaining combinations.
var (
	Looks      = []Look{{"desk", "light", 1280}, {"phone", "dark", 390}}
	OtherLooks = []Look{{"phone", "light", 390}, {"desk", "dark", 1280}}
)

// As shows the page to a look. One that is wider than the screen is a defect.
func (b *Browser) As(l Look, name string) {
	b.T.Helper()
	b.Do(name+" on "+l.String(), chromedp.EmulateViewport(l.Width, 844))
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.Theme}, {Name: "prefers-reduced-motion", Value: "reduce"}}}
	_, err := chromedp.Call(b.Ctx, emulation.SetEmulatedMedia, media)
	overflow, evalErr := chromedp.Run(b.Ctx, chromedp.Evaluate[bool]("document.documentElement.scrollWidth > document.documentElement.clientWidth"))
	if err := errors.Join(err, evalErr); err != nil {
		b.T.Fatal(err)
	}
	if overflow {
		b.T.Errorf("%s is wider than %d", name, l.Width)
	}
	if dir := os.Getenv("TRIVET_ARTIFACTS"); dir != "" {
		picture, err := chromedp.Run(b.Ctx, chromedp.CaptureScreenshot())
		if err := errors.Join(err, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name+"-"+l.String()+".png"), picture, 0o600)); err != nil {
			b.T.Fatal(err)
		}
	}
}

// Shots checks that the page fits a desk and a phone. With TRIVET_ARTIFACTS it keeps pictures of
// all looks.
func (b *Browser) Shots(name string) {
	b.T.Helper()
	b.inLooks(Looks, name, func(Look) {})
}

// inLooks shows the page in each look and calls check.
func (b *Browser) inLooks(looks []Look, name string, check func(Look)) {
	b.T.Helper()
	if os.Getenv("TRIVET_ARTIFACTS") != "" {
		looks = slices.Concat(Looks, OtherLooks, []Look{{"wide", "light", 1920}, {"wide", "dark", 1920}})
	}
	for _, l := range looks {
		b.As(l, name)
		check(l)
	}
	b.Do("restore the size", chromedp.EmulateViewport(1280, 844))
}

// AsPrinted lays the page out as for A4 with margins of 1 cm.
func (b *Browser) AsPrinted() {
	b.T.Helper()
	if _, err := chromedp.Call(b.Ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"}); err != nil {
		b.T.Fatal(err)
	}
	b.Do("narrow the page", chromedp.EmulateViewport(718, 1047))
}

// ForgetCookies ends the browser's session, as if it had expired.
func (b *Browser) ForgetCookies() {
	b.T.Helper()
	if _, err := chromedp.Call(b.Ctx, network.ClearBrowserCookies, struct{}{}); err != nil {
		b.T.Fatal(err)
	}
}

// WithoutScript has pages be shown by a browser that runs none.
func (b *Browser) WithoutScript() {
	b.T.Helper()
	_, err := chromedp.Call(b.Ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	if err != nil {
		b.T.Fatal(err)
	}
}
