package mail

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/seeds"
)

// outcome is how a check answers for one message.
type outcome string

const (
	good   outcome = "good"
	bad    outcome = "bad"
	slow   outcome = "slow"
	broken outcome = "broken"

	// Further actions of rspamd, whose bad outcome is "add header".
	rspamdRejects outcome = "reject"
	rspamdDefers  outcome = "soft reject"
)

// The authors' domains. Only mail from genuineDomain passes DMARC.
const (
	genuineDomain     = "far.example"
	quarantinedDomain = "junk.example"
	lenientDomain     = "lenient.example" // p=none
	unknownDomain     = "broken.example"  // the lookup of its policy fails
	unreachableOwn    = "off.example"     // likewise, but hosted here
)

// rejectedDomains have p=reject: a new subdomain, an odd one, and one whose suffix does not answer.
var rejectedDomains = []string{"CASE.bank.example", "h_r.bank.example", "bank.failing"}

// The recipients are KIND@POLICY.example; newVerdictWorld sets them up.
var (
	copyKinds = []string{"box", "keep", "away", "alias", "group", "redirect", "pass"}
	policies  = []string{"usual", "off", "never", "allow", "block", "refuse"}
)

// fate says how a recipient treats a message, the mildest first.
type fate int

const (
	wanted fate = iota
	junked
	deferred
	refused
)

type modelRecipient struct{ kind, policy string }

func (r modelRecipient) address() string { return r.kind + "@" + r.policy + ".example" }

// target returns the external address to which r passes mail on.
func (r modelRecipient) target() string { return r.kind + "." + r.policy + "@far.example" }

// verdictCase is one message, with the answers that the checks give for it.
type verdictCase struct {
	name                     string
	author                   string // a domain
	slowClient, submitted    bool
	clamd, rspamd, blockList outcome
	to                       []modelRecipient
}

func drawVerdictCase(r *rand.Rand, number int) verdictCase {
	c := verdictCase{
		name:       fmt.Sprintf("case%04d", number),
		author:     mostly(r, genuineDomain, append(rejectedDomains, quarantinedDomain, lenientDomain, unknownDomain, unreachableOwn)...),
		slowClient: r.IntN(4) == 0,
		submitted:  r.IntN(12) == 0,
		clamd:      mostly(r, good, bad, bad, bad, slow, broken),
		rspamd:     mostly(r, good, bad, rspamdRejects, rspamdDefers, slow, broken),
		blockList:  mostly(r, good, bad, bad, slow, broken),
	}

	for _, i := range r.Perm(len(copyKinds) * len(policies))[:1+r.IntN(4)] {
		c.to = append(c.to, modelRecipient{copyKinds[i/len(policies)], policies[i%len(policies)]})
	}
	return c
}

// mostly returns usual in two of three cases, and otherwise one of the others.
func mostly[T any](r *rand.Rand, usual T, others ...T) T {
	if r.IntN(3) > 0 {
		return usual
	}
	return others[r.IntN(len(others))]
}

// fateUnder returns the verdict of a recipient that has a policy.
func (c verdictCase) fateUnder(policy string) fate {
	if c.submitted {
		return wanted
	}

	worst := refused
	if policy == "never" {
		worst = junked
	}
	scored := policy != "off" && (policy != "allow" || c.author != genuineDomain)

	f := wanted
	for _, rule := range []struct {
		applies bool
		least   fate
	}{
		{c.clamd == bad, worst},
		{c.clamd == slow || c.clamd == broken, deferred},
		{c.author == quarantinedDomain || c.author == unreachableOwn, junked},
		{policy == "block", junked},
		{policy == "refuse", refused},
		{scored && (c.blockList == bad || c.rspamd == bad), junked},
		{scored && c.rspamd == rspamdDefers, deferred},
		{scored && c.rspamd == rspamdRejects, worst},
	} {
		if rule.applies {
			f = max(f, rule.least)
		}
	}
	return f
}

// reply returns the code that must end the transaction.
func (c verdictCase) reply() int {
	switch {
	case c.submitted && c.clamd == bad, !c.submitted && slices.Contains(rejectedDomains, c.author):
		return 550
	case c.submitted && c.clamd != good, !c.submitted && c.author == unknownDomain:
		return 451
	}

	mildest := refused
	for _, r := range c.to {
		mildest = min(mildest, c.fateUnder(r.policy))
	}
	return [...]int{wanted: 250, junked: 250, deferred: 451, refused: 550}[mildest]
}

// places returns where the copies must end. released says whether held mail has been released.
func (c verdictCase) places(released bool) (all []string) {
	if c.reply() != 250 {
		return nil
	}

	for _, r := range c.to {
		all = append(all, c.placesFor(r, released)...)
	}
	return all
}

func (c verdictCase) placesFor(r modelRecipient, released bool) []string {
	isWanted := c.fateUnder(r.policy) == wanted

	folder := "Junk "
	if isWanted {
		folder = "INBOX "
	}
	outside := "held " + r.target()
	if isWanted || released && c.clamd != bad {
		outside = "sent " + r.target()
	}

	var shown []string // to the keeper
	if keeper := map[string]string{"away": r.address(), "alias": "admin@" + domain}[r.kind]; keeper != "" && !isWanted && c.clamd != bad {
		shown = []string{"Junk " + keeper}
	}

	switch {
	case r.kind == "box" && isWanted:
		all := []string{folder + r.address(), "hook " + r.address(), "table " + r.address(), "app " + r.address()}
		if !c.submitted && c.author == genuineDomain {
			all = append(all, "reply "+r.address())
		}
		return all
	case r.kind == "keep":
		return []string{folder + r.address(), outside}
	case r.kind == "group":
		return []string{folder + "member@" + r.policy + ".example", outside}
	case r.kind == "away" && strings.HasPrefix(outside, "sent"):
		return append(shown, outside, "table "+r.address())
	case r.kind == "alias", r.kind == "away", r.kind == "redirect" && isWanted:
		return append(shown, outside)
	case r.kind == "pass" && isWanted: // its script redirects to an account with the usual policy
		return c.placesFor(modelRecipient{"from-" + r.policy, "usual"}, released)
	}
	return []string{folder + r.address()}
}

// TestVerdictModel crosses the kinds of copy with the outcomes of each check and with recipients whose
// policies differ. Every copy must end where the model says, and nowhere else.
func TestVerdictModel(t *testing.T) {
	t.Parallel()
	w := newVerdictWorld(t)

	count := verdictBatch
	if seeds.First() != 0 {
		count *= 10
	}
	r := seeds.Rand(0)
	cases := make([]verdictCase, count)
	for i := range cases {
		cases[i] = drawVerdictCase(r, i)
	}

	for batch := range slices.Chunk(cases, verdictBatch) {
		var sending sync.WaitGroup
		for _, c := range batch {
			sending.Go(func() {
				if code, err := w.send(c); code != c.reply() {
					t.Errorf("%+v: got the reply %d (%v), want %d", c, code, err, c.reply())
				}
			})
		}
		sending.Wait()
	}
	await.Success(t, "the copies", func() error { return w.compare(cases, false) })

	w.releaseAll()
	await.Success(t, "the released copies", func() error { return w.compare(cases, true) })
	w.Verify()
}

// verdictBatch is the number of messages that are sent at once, so that slow checks wait together.
const verdictBatch = 80

// compare returns an error for each case whose copies are not where they belong.
func (w *verdictWorld) compare(cases []verdictCase, released bool) (err error) {
	found := w.places()
	for _, c := range cases {
		got := slices.Sorted(slices.Values(found[c.name]))
		want := slices.Sorted(slices.Values(c.places(released)))
		if !slices.Equal(got, want) {
			err = errors.Join(err, fmt.Errorf("%+v:\n   got %q\n  want %q", c, got, want))
		}
	}
	return err
}
