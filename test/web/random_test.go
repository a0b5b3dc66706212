package web

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

//go:embed testdata/watch_page.js
var watchScript string

const (
	stepsPerVisit = 40               // before all go to the next section
	fewestMoves   = 4                // different ones in a section
	settlingTime  = 20 * time.Second // for a page to catch up; a difference that lasts longer is a fault
)

// Ann, in two tabs, and Bob act at random, while mail and changes arrive. After each step, every tab
// shows what it would show without script, and nothing typed has vanished. TRIVET_STEPS sets the length.
func TestPagesAtRandom(t *testing.T) {
	t.Parallel()
	steps, err := strconv.Atoi(cmp.Or(os.Getenv("TRIVET_STEPS"), "200"))
	if err != nil {
		t.Fatal(err)
	}

	o := newRandomOffice(t)
	sections := []section{o.webmail(), o.tableEditor(), o.calendar(), o.webmail(), o.administration()}
	for visit := 0; visit*stepsPerVisit < steps; visit++ {
		o.visit(sections[visit%len(sections)])
	}

	if steps >= 1000 && len(o.promised) == 0 {
		t.Error("no message was sent")
	}
	o.checkDeliveries()
	t.Logf("seed %d: %v", seeds.First(), o.done)
}

// A section is what can happen on some pages.
type section struct {
	path    string
	prepare func() // before each visit
	moves   []move
	events  []event
	stored  func() string // all text that the section has stored
}

// A move is something that a person does to an element, if the page has one.
type move struct {
	name, selector string
	weight         int
	do             func(*tab, aim)
}

// An event is a change that none of the tabs makes.
type event struct {
	name   string
	happen func()
}

// aim is the middle of an element.
type aim struct{ x, y float64 }

type randomOffice struct {
	t     *testing.T
	node  *harness.Node
	rand  *rand.Rand
	tabs  []*tab
	words int
	trail []string       // the steps so far
	done  map[string]int // how often each move and event took place

	imap     map[string]*harness.RawIMAP // by person
	threads  []*thread
	promised []promise
}

type tab struct {
	*browser.Browser
	office       *randomOffice
	name, person string
	typed        []string // words that are neither stored nor given up
	focus        string   // the field in which the person was before this step, unless they have acted since
	differs      bool     // a difference from the server's page has been reported
}

func newRandomOffice(t *testing.T) *randomOffice {
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	o := &randomOffice{t: t, node: n, rand: seeds.Rand(152), done: map[string]int{},
		imap: map[string]*harness.RawIMAP{}}
	for _, name := range []string{"ann", "bob", "kim", "lee", "dan"} {
		n.Command(password, "account", "add", name+"@"+domain, "--password-stdin", "--admin="+fmt.Sprint(name <= "bob"))
		o.imap[name] = n.RawIMAP(name)
	}

	ann := browser.New(t, n)
	o.addTab("Ann's first tab", "ann", ann).logIn()
	o.addTab("Ann's second tab", "ann", ann.NewTab())
	o.addTab("Bob's tab", "bob", browser.New(t, n)).logIn()
	return o
}

func (o *randomOffice) addTab(name, person string, b *browser.Browser) *tab {
	_, err := chromedp.Call(b.Ctx, page.AddScriptToEvaluateOnNewDocument,
		page.AddScriptToEvaluateOnNewDocumentParams{Source: "{" + watchScript + "}"})
	if err != nil {
		o.t.Fatal(err)
	}

	b.Do("a desk", chromedp.EmulateViewport(1280, 900))
	o.tabs = append(o.tabs, &tab{Browser: b, office: o, name: name, person: person})
	return o.tabs[len(o.tabs)-1]
}

func (b *tab) logIn() {
	b.Open("/mail")
	b.LogIn(b.person+"@"+domain, password)
}

// word returns a word that nobody has used, such as "text12x".
func (o *randomOffice) word(stem string) string {
	o.words++
	return fmt.Sprintf("%s%dx", stem, o.words)
}

func pick[T any](o *randomOffice, from []T) T { return from[o.rand.IntN(len(from))] }

// fault reports a fault with the steps that led to it. The run goes on.
func (o *randomOffice) fault(format string, args ...any) {
	o.t.Helper()
	o.t.Errorf("TRIVET_SEED=%d, step %d: %s\nafter: %s", seeds.First(), len(o.trail), fmt.Sprintf(format, args...),
		strings.Join(o.trail[max(0, len(o.trail)-12):], "; "))
}

func (o *randomOffice) note(who, what string) {
	o.trail = append(o.trail, who+what)
	o.done[what]++
}

func (o *randomOffice) visit(s section) {
	s.prepare()
	for _, b := range o.tabs {
		b.reload(s.path)
	}

	actor := o.tabs[0]
	for range stepsPerVisit {
		if o.rand.IntN(4) == 0 { // a person does a few things in a row
			actor = pick(o, o.tabs)
		}

		if o.rand.IntN(6) == 0 {
			o.step(s, nil)
		} else {
			o.step(s, actor)
		}
	}

	made := slices.DeleteFunc(slices.Clone(s.moves), func(m move) bool { return o.done[m.name] == 0 })
	if len(made) < fewestMoves {
		o.t.Errorf("only %d kinds of move were possible at %s; have their selectors become outdated?", len(made), s.path)
	}
}

// step lets a tab act, or without one an event happen, and checks all tabs.
func (o *randomOffice) step(s section, actor *tab) {
	read := map[string]int{}
	for _, b := range o.tabs {
		b.focus, read[b.person] = ask[string](b, "watch.focus()"), o.readMessages(b.person)
	}

	if actor == nil {
		e := pick(o, s.events)
		o.note("", e.name)
		e.happen()
	} else {
		actor.act(s)
	}

	for _, b := range o.tabs {
		b.checkContent()
		if b.focus != "" && ask[string](b, "watch.focus()") != b.focus {
			o.fault("%s has lost the focus in %q", b.name, b.focus)
		}
		b.checkTyped(s)

		if (actor == nil || actor.person != b.person) && o.readMessages(b.person) > read[b.person] {
			o.fault("%s has marked a message as read", b.name)
		}
	}
}

// act makes one of the moves that the page allows, and answers a question at random.
func (b *tab) act(s section) {
	o := b.office
	var possible []move
	for _, m := range s.moves {
		if b.count(m.selector) > 0 {
			possible = append(possible, slices.Repeat([]move{m}, m.weight)...)
		}
	}
	if len(possible) == 0 {
		b.reload(s.path)
		return
	}

	m, agrees := pick(o, possible), o.rand.IntN(2) == 0
	at, reached := b.aimAt(m.selector)
	if !reached {
		return // a notice covers it
	}

	o.note(b.name+": ", m.name)
	b.Agree(agrees)
	m.do(b, at)
	b.settle()
	if len(b.Asked()) > 0 && agrees {
		b.giveUp(slices.DeleteFunc(slices.Clone(b.typed), b.shows))
	}
}

func (b *tab) count(selector string) int { return ask[int](b, "watch.count(%q)", selector) }

func (b *tab) aimAt(selector string) (at aim, reached bool) {
	if _, err := chromedp.Call(b.Tab, page.BringToFront, struct{}{}); err != nil {
		b.T.Fatal(err)
	}
	b.focus = ""
	b.settle()

	point := ask[[]float64](b, "watch.aim(%q, %d)", selector, b.office.rand.IntN(max(1, b.count(selector))))
	if len(point) == 0 {
		return aim{}, false
	}
	return aim{point[0], point[1]}, true
}

// ask evaluates an expression in a tab, again if its page was being replaced.
func ask[T any](b *tab, format string, args ...any) (value T) {
	b.T.Helper()
	expression := fmt.Sprintf(format, args...)
	await.Success(b.T, expression, func() error {
		result, err := chromedp.Call(b.Tab, runtime.Evaluate, runtime.EvaluateParams{
			Expression: expression, AwaitPromise: harness.Ptr(true), ReturnByValue: harness.Ptr(true)})
		if err != nil {
			return err
		}
		if result.ExceptionDetails != nil {
			return errors.New(result.ExceptionDetails.Exception.Description)
		}
		if len(result.Result.Value) == 0 {
			return nil // undefined
		}
		return json.Unmarshal(result.Result.Value, &value)
	})
	return value
}

func (b *tab) settle() {
	b.T.Helper()
	await.True(b.T, b.name+" to be idle", func() bool {
		return ask[bool](b, "new Promise((done) => setTimeout(() => done(watch.idle()), 15))")
	})
}

// reload leaves the page, and what was typed in it.
func (b *tab) reload(path string) {
	b.Open(path)
	b.settle()
	b.Asked()
	b.typed, b.focus, b.differs = nil, "", false
}

func click(b *tab, at aim) { b.Do("click", chromedp.MouseClickXY(at.x, at.y)) }

// discard clicks on a control that gives up the words of its form.
func discard(b *tab, at aim) {
	b.giveUp(ask[[]string](b, "watch.inForm()"))
	click(b, at)
}

func (b *tab) giveUp(words []string) {
	b.typed = slices.DeleteFunc(b.typed, func(word string) bool { return slices.Contains(words, word) })
}

// enter returns a move that replaces a field's text, or adds to that of a message.
func enter(text func(word string) string) func(*tab, aim) {
	return func(b *tab, at aim) {
		click(b, at)
		ask[any](b, "watch.caret()")
		before, word := ask[[]string](b, "watch.inField()"), b.office.word("text")
		b.Press(text(word))

		after := ask[[]string](b, "watch.inField()")
		b.giveUp(slices.DeleteFunc(before, func(old string) bool { return slices.Contains(after, old) }))
		if slices.Contains(after, word) {
			b.typed = append(b.typed, word)
		}
	}
}

var typeWord = enter(func(word string) string { return word + " " })

func typeText(text string) func(*tab, aim) { return enter(func(string) string { return text }) }

func (b *tab) shows(word string) bool {
	return slices.Contains(ask[[]string](b, "watch.typed()"), word)
}

// lasting returns what check still finds after the pages have had time to catch up.
func lasting(check func() string) string {
	for begun := time.Now(); ; time.Sleep(harness.Backoff(begun)) {
		if found := check(); found == "" || time.Since(begun) > settlingTime {
			return found
		}
	}
}

// checkContent compares the page with the server's. It reports one difference until the page is loaded again.
func (b *tab) checkContent() {
	if b.differs {
		return
	}

	typed, _ := json.Marshal(append([]string{}, b.typed...))
	difference := lasting(func() string {
		b.settle()
		return ask[string](b, "watch.difference(%s)", typed)
	})
	if b.differs = difference != ""; b.differs {
		b.office.fault("%s differs from the page without script: %s", b.name, difference)
	}
}

// checkTyped checks that each word which has left the page's fields is stored.
func (b *tab) checkTyped(s section) {
	gone := slices.DeleteFunc(slices.Clone(b.typed), b.shows)
	if len(gone) == 0 {
		return
	}

	lost := lasting(func() string {
		stored := s.stored()
		isStored := func(word string) bool { return strings.Contains(stored, word) }
		return strings.Join(slices.DeleteFunc(slices.Clone(gone), isStored), " ")
	})
	if lost != "" {
		b.office.fault("%s has lost %s without a question", b.name, lost)
	}
	b.giveUp(gone)
}
