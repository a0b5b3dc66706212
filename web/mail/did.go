package mail

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// did is what an action did, for the page after it.
type did struct {
	What  string // a key of the catalogue
	N     int
	Undo  []string  // what takes it back: messages where they are now, a tilde, and the mailbox where they were
	Sent  int64     // a message in the outbox that can be taken back
	Until time.Time // when messages return or are sent
}

// maxUndo bounds what takes an action back, in octets: it stands in the page's address. Messages that were moved together have numbers in a row.
const maxUndo = 4000

// deeds are what else may have been done. Their texts do not count.
var deeds = []string{"sent", "recalled", "apart", "discarded", "left",
	"scheduled", "taken", "receipt", "template", "answered", "unanswered"}

// Counted reports whether its text has a number.
func (d *did) Counted() bool { return !slices.Contains(deeds, d.What) }

// readDid is what the last action did, from a page's address.
func readDid(r *http.Request) *did {
	q := r.URL.Query()
	what := q.Get("did")
	if _, known := actions[what]; !known && what != "rules" && !slices.Contains(deeds, what) {
		return nil
	}
	d := &did{What: what}
	d.N, _ = strconv.Atoi(q.Get("n")) // 0 for what is no number
	d.Sent, _ = strconv.ParseInt(q.Get("out"), 10, 64)
	d.Undo = q["undo"]
	if until := number(q.Get("until")); until > 0 {
		d.Until = time.Unix(until, 0)
	}
	return d
}

// put says in a page's address what was done.
func (d did) put(back string) string {
	u, err := url.Parse(back)
	if err != nil {
		return "/mail"
	}
	q := u.Query()
	for _, name := range []string{"did", "n", "undo", "out", "until"} {
		q.Del(name)
	}
	q.Set("did", d.What)
	q.Set("n", strconv.Itoa(d.N))
	if len(strings.Join(d.Undo, "")) <= maxUndo {
		q["undo"] = d.Undo
	}
	if d.Sent != 0 {
		q.Set("out", strconv.FormatInt(d.Sent, 10))
	}
	if !d.Until.IsZero() {
		q.Set("until", idText(d.Until.Unix()))
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// localBack is a path of the webmail to go back to.
func localBack(target string) string {
	if !strings.HasPrefix(target, "/mail") || strings.ContainsAny(target, "\\\r\n") {
		return "/mail"
	}
	return target
}
