package sieve

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"time"

	"trivet/internal/base/textutil"
	"trivet/internal/base/unicode15"
)

func constantTest(c *call) test {
	value := c.name == "true"
	return func(*run) bool { return value }
}

func notTest(c *call) test {
	operand := c.operands[0]
	return func(r *run) bool { return !operand(r) }
}

// listTest compiles allof and anyof, which stop at the first operand that decides them.
func listTest(c *call) test {
	operands, decisive := c.operands, c.name == "anyof"
	return func(r *run) bool {
		for _, holds := range operands {
			if holds(r) == decisive {
				return decisive
			}
		}
		return !decisive
	}
}

func sizeTest(c *call) test {
	relation, _ := c.oneOf(":over", ":under")
	limit := c.next(numberKind, "a size").number
	switch relation {
	case "":
		c.fail("size needs :over or :under")
	case ":over":
		return func(r *run) bool { return r.size > limit }
	}
	return func(r *run) bool { return r.size < limit }
}

// environmentTest compiles environment (RFC 5183).
func environmentTest(c *call) test {
	name, m := c.text("the name of an item"), c.matcher()
	return func(r *run) bool {
		value := r.environment(lowerASCII(r.expand(name)))
		return value != "" && m.match(r, valuesOf(value))
	}
}

func (r *run) environment(item string) string {
	switch item {
	case "name":
		return "Trivet"
	case "location":
		return "MDA"
	case "phase":
		return "during"
	case "host":
		return r.Host
	case "domain":
		return textutil.DomainOf(r.To)
	case "remote-ip":
		return r.RemoteIP
	case "vnd.proton.spam-threshold": // Proton's scripts compare spamtest with it to leave junk alone
		return strconv.Itoa(spamScore(junkPercent))
	}
	return ""
}

// junkPercent is the lowest result of spamtest for junk, whatever threshold the account has.
const junkPercent = 50

func spamScore(percent int) int { return min(1+percent/10, 10) }

// spamTest compiles spamtest (RFC 5235).
func spamTest(c *call) test {
	asPercent, m := c.has(":percent"), c.matcherFor([]text{c.text("a score")})
	return func(r *run) bool {
		n := int(100 * r.Spam.Probability)
		switch {
		case r.Spam.Junk:
			n = max(n, junkPercent)
		case r.Spam.Tested:
			n = min(n/2, junkPercent-1)
		default:
			return m.matchAny(r, valuesOf("0")) // the value and the count
		}
		if !asPercent {
			n = spamScore(n)
		}
		return m.match(r, valuesOf(strconv.Itoa(n)))
	}
}

// lookupSteps is the cost of a question to the Account.
const lookupSteps = 2000

// hasMailboxes reports whether each item of a list describes an existing mailbox.
func (r *run) hasMailboxes(list []text, describe func(string) Mailbox) bool {
	return !slices.ContainsFunc(r.expandAll(list), func(item string) bool {
		r.spend(lookupSteps)
		return item == "" || !must(r.account.HasMailbox(describe(item)))
	})
}

func mailboxexistsTest(c *call) test {
	names := c.list("the names of folders")
	return func(r *run) bool {
		return r.hasMailboxes(names, func(name string) Mailbox { return Mailbox{Name: name} })
	}
}

func mailboxidexistsTest(c *call) test {
	ids := c.list("the IDs of folders")
	return func(r *run) bool {
		return r.hasMailboxes(ids, func(id string) Mailbox { return Mailbox{ID: id} })
	}
}

func specialuseExistsTest(c *call) test {
	var name text
	if len(c.positional) > 1 {
		name = c.text("the name of a folder")
	}
	uses := c.list("special uses")
	return func(r *run) bool {
		return r.hasMailboxes(uses, func(use string) Mailbox {
			return Mailbox{Name: r.expand(name), Use: use}
		})
	}
}

const (
	day             = 24 * time.Hour
	defaultInterval = 7 * day  // of duplicate and vacation
	maxInterval     = 90 * day // a longer one is shortened, as the RFCs prescribe
)

func interval(n int64, unit time.Duration) time.Duration {
	return min(time.Duration(n), maxInterval/unit) * unit
}

// Digest returns a short key for a sequence of strings, which does not reveal them.
func Digest(parts ...string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(unicode15.Quotef("%q", parts)))
}

// duplicateTest compiles duplicate (RFC 7352).
func duplicateTest(c *call) test {
	handle, renews, lifetime := c.option(":handle"), c.has(":last"), defaultInterval
	if seconds, given := c.tag(":seconds"); given {
		lifetime = interval(seconds.number, time.Second)
	}
	source, argument := c.oneOf(":header", ":uniqueid")
	value := text{source: "message-id"}
	if given := c.texts(argument); len(given) > 0 {
		value = given[0]
	}

	return func(r *run) bool {
		id := r.expand(value)
		if source != ":uniqueid" {
			id = cmp.Or(pick(r.header(lowerASCII(id), decodedText).list, 1)...)
		}
		if id == "" || lifetime == 0 {
			return false
		}
		r.spend(lookupSteps + len(id))
		t := Tracked{Digest("duplicate", r.expand(handle), id), lifetime}
		seen := must(r.account.Seen(t.Key))
		if (!seen || renews) && !slices.Contains(r.outcome.Tracked, t) {
			if r.outcome.Tracked = append(r.outcome.Tracked, t); len(r.outcome.Tracked) > maxDuplicates {
				r.fail("duplicate can track at most %d IDs for a message", maxDuplicates)
			}
		}
		return seen
	}
}
