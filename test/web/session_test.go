package web

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/test/internal/harness"
)

// at is the same browser at another node: cookies do not tell ports apart.
func at(v *harness.Caller, n *harness.Node) *harness.Caller {
	other := *v
	other.URL = "http://" + n.At("http")
	return &other
}

// A session holds at all nodes. When it is ended, another password is chosen or nobody has used it for two weeks, it is over at all of them.
func TestWebSessionsEndEverywhere(t *testing.T) {
	t.Parallel()
	clock := filepath.Join(t.TempDir(), "clock")
	if err := os.WriteFile(clock, []byte("0s"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }}, "ann")
	// hold says of each browser whether it is to be logged in, at every node that has what the last change was.
	hold := func(when string, want map[*harness.Caller]bool) {
		t.Helper()
		c.Settle()
		for v, is := range want {
			for i, n := range c.Nodes {
				if at(v, n).In() != is {
					t.Errorf("%s, at node %d: logged in is %t", when, i, !is)
				}
			}
		}
	}
	phone, laptop := c.Nodes[0].Caller(t).Enter("ann", password), c.Nodes[1].Caller(t).Enter("ann", password)
	others := func() (ids []string) {
		_, page, _ := phone.Ask("/account")
		for _, found := range regexp.MustCompile(`name="id" value="(\d+)"`).FindAllStringSubmatch(page, -1) {
			ids = append(ids, found[1])
		}
		return ids
	}
	known := others()
	lost := c.Nodes[2].Caller(t).Enter("ann", password)
	hold("at first", map[*harness.Caller]bool{phone: true, laptop: true, lost: true})
	for _, id := range others() {
		if !slices.Contains(known, id) {
			phone.Ask("/account/sessions/end", "id", id)
		}
	}
	hold("after one was ended", map[*harness.Caller]bool{phone: true, laptop: true, lost: false})

	const next = "another horse battery staple"
	if status, text, _ := phone.Ask("/account/password", "current", password, "new", next, "again", next); status != http.StatusOK || !strings.Contains(text, "The password is changed") {
		t.Fatalf("change the password: %d", status)
	}
	hold("after another password was chosen", map[*harness.Caller]bool{phone: true, laptop: false})

	laptop = c.Nodes[1].Caller(t).Enter("ann", next)
	idle := func(d string) {
		t.Helper()
		if err := os.WriteFile(clock, []byte(d), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	idle("240h")
	if !phone.In() { // which is written down
		t.Error("after ten days nobody is logged in")
	}
	idle("480h")
	hold("after twenty days, of which one was used in the middle", map[*harness.Caller]bool{phone: true, laptop: false})
}

// Whoever guesses is slowed down, and the right password does not get in meanwhile. Afterwards it does.
func TestWebLoginIsThrottled(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off", "--ban-offences", "0")
	v := n.Caller(t)
	logIn := func(secret string) (int, string) {
		status, text, _ := v.Ask("/login", "address", "admin@"+domain, "password", secret)
		return status, text
	}
	for {
		began := time.Now()
		for tries := 0; ; tries++ {
			if status, _ := logIn(auth.NewPassword()); status == http.StatusTooManyRequests {
				break
			} else if tries > 20 {
				t.Fatalf("guess %d is answered %d", tries, status)
			}
			began = time.Now()
		}
		status, text := logIn(password)
		if status == http.StatusTooManyRequests && strings.Contains(text, "Too many failed logins") {
			break
		}
		if took := time.Since(began); took < time.Second { // else this machine was too slow to ask in time
			t.Fatalf("the right password is answered %d, %v after a guess", status, took)
		}
	}
	n.Wait("letting in again", func() bool {
		status, _ := logIn(password)
		return status == http.StatusOK
	})
}

// A node says that it is ready when people can log in, and no sooner: a balancer sends them there at that moment.
func TestReadyMeansThatPeopleCanLogIn(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	for range 5 {
		n.Kill()
		n.Start()
		n.Caller(t).Enter("admin", password)
	}
}
