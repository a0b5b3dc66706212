package imap

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/testkit/seeds"
)

var (
	contextChange = regexp.MustCompile(`^\* ESEARCH \(TAG "([^"]+)"\) UID (ADDTO|REMOVEFROM) \((.*)\)$`)
	searchedAll   = regexp.MustCompile(`^\* ESEARCH .* ALL (\S+)$`)
)

// uidsOf reads a sequence-set in its order.
func uidsOf(t *testing.T, set string) (uids []int) {
	t.Helper()
	for part := range strings.SplitSeq(set, ",") {
		from, to, ranged := strings.Cut(part, ":")
		if !ranged {
			to = from
		}

		lo, err := strconv.Atoi(from)
		hi, err2 := strconv.Atoi(to)
		if err != nil || err2 != nil || hi < lo {
			t.Fatalf("%q is no set", set)
		}

		for ; lo <= hi; lo++ {
			uids = append(uids, lo)
		}
	}
	return uids
}

// follow does to results what a client does that hears of a change (RFC 5267 sections 4.3.3 and
// 4.3.4).
func follow(t *testing.T, results []int, what, changes string) []int {
	t.Helper()
	words := strings.Fields(changes)
	for i := 0; i < len(words); i += 2 {
		at, err := strconv.Atoi(words[i])
		uids := uidsOf(t, words[i+1])
		switch {
		case err != nil || at < 1 || at > len(results)+1:
			t.Fatalf("%s %s of %v", what, changes, results)
		case what == "ADDTO":
			results = slices.Insert(results, at-1, uids...)
		case !slices.Equal(results[at-1:at-1+len(uids)], uids):
			t.Fatalf("%s %s of %v", what, changes, results)
		default:
			results = slices.Delete(results, at-1, at-1+len(uids))
		}
	}
	return results
}

// A client that applies the updates of a sort context has the result of a new SORT.
func TestSortContexts(t *testing.T) {
	f := newFixture(t, nil)
	c, other := f.login(), f.login()
	c.ok("SELECT INBOX")
	other.ok("SELECT INBOX")
	random := rand.New(rand.NewPCG(seeds.First()+5, 2))

	sorts := []string{
		"(SUBJECT) UTF-8 UNFLAGGED", "(REVERSE SIZE FROM) UTF-8 UNFLAGGED",
		"(REVERSE SUBJECT REVERSE ARRIVAL) UTF-8 ALL",
	}

	results := map[string][]int{}
	tags := make([]string, len(sorts))
	for i, sort := range sorts {
		c.ok("UID SORT RETURN (UPDATE) " + sort)
		tags[i] = fmt.Sprintf("t%d", c.tag)
	}

	for round := range 60 {
		for range random.IntN(4) {
			subject := strings.Repeat(string(rune('a'+random.IntN(4))), 1+random.IntN(2))
			other.append("INBOX", "", fmt.Sprintf("From: %c@example.org\r\nSubject: %s\r\n\r\n%s",
				'a'+random.IntN(3), subject, strings.Repeat("x", random.IntN(3))))
		}

		other.ok(fmt.Sprintf("UID STORE %d:%d %cFLAGS.SILENT (%s)",
			1+random.IntN(80), 1+random.IntN(80), "+-"[random.IntN(2)],
			[]string{`\Flagged`, `\Flagged \Deleted`}[random.IntN(5)/4]))
		if round%5 == 4 {
			other.ok("EXPUNGE")
		}

		for _, line := range c.ok("NOOP") {
			if m := contextChange.FindStringSubmatch(line); m != nil {
				results[m[1]] = follow(t, results[m[1]], m[2], m[3])
			}
		}

		for i, sort := range sorts {
			var want []int
			if m := searchedAll.FindStringSubmatch(c.ok("UID SORT RETURN (ALL) " + sort)[0]); m != nil {
				want = uidsOf(t, m[1])
			}
			if got := results[tags[i]]; !slices.Equal(got, want) {
				t.Fatalf("round %d, %s: %v, want %v", round, sort, got, want)
			}
		}
	}
}

// A search beyond the limit of contexts is answered, and the client learns that it gets no updates.
func TestContextsAreBounded(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)
	c := f.login()
	c.ok("SELECT INBOX")

	const maxContexts = 16
	for range maxContexts {
		if got := c.ok("UID SORT RETURN (UPDATE) (DATE) UTF-8 ALL"); len(got) != 1 {
			t.Fatalf("got %v, want length 1", got)
		}
	}

	got := c.ok("UID SORT RETURN (UPDATE) (DATE) UTF-8 ALL")
	want := fmt.Sprintf(`* NO [NOUPDATE "t%d"] …ALL 1`, c.tag)
	if !matches(want, strings.Join(got, "\n")) {
		t.Errorf("%q", got)
	}
}

func TestRawHeadersInSearchAndSort(t *testing.T) {
	c := newFixture(t, nil).login()
	const rest = "\r\nContent-Type: text/plain; charset=koi8-r\r\n\r\nx"
	c.append("INBOX", "", "Subject: \xc0\xc7"+rest) // юг
	c.append("INBOX", "", "Subject: \xc4\xc1"+rest) // да
	c.ok("SELECT INBOX")

	for command, want := range map[string]string{
		"SEARCH CHARSET UTF-8 SUBJECT {4+}\r\nда": "* SEARCH 2",
		"SEARCH CHARSET UTF-8 TEXT {4+}\r\nюг":    "* SEARCH 1",
		"SORT (SUBJECT) UTF-8 ALL":                "* SORT 2 1",
		"FETCH 1 ENVELOPE":                        "\xc0\xc7",
	} {
		if got := strings.Join(c.ok(command), "\n"); !strings.Contains(got, want) {
			t.Errorf("%q: %q, want %q", command, got, want)
		}
	}
}
