package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// A removed node with a valid certificate is disconnected and refused, also when it asks to rejoin.
func TestARemovedNodeGetsNothing(t *testing.T) {
	need.FullRun(t)
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, PeerID(r)) })
	c := newThreeNodeCluster(t, func(cfg *Config) {
		cfg.Handlers = map[string]http.Handler{"/further": answer}
		cfg.Public = map[string]http.Handler{"/public": answer}
	})

	gone := c.followers()[0]
	id := gone.cfg.NodeID
	delete(c.nodes, id)

	for _, n := range c.nodes {
		if got, err := gone.rpc.call(testContext(t), nodeURL(n.cfg.NodeID, "/further"), nil, 1000); err != nil || string(got) != id {
			t.Fatalf("as a member: %q, %v", got, err)
		}
	}

	if err := c.leader().Remove(testContext(t), id); err != nil {
		t.Fatal(err)
	}

	for _, n := range c.nodes {
		await.Success(t, "cut off", func() error {
			if n.port.peers()[id] {
				return fmt.Errorf("%s has connections with it", n.cfg.NodeID)
			}
			return nil
		})

		for _, path := range []string{"/further", pathReport, pathMembers, pathReadIndex, pathPropose, pathRemove, pathLearner, "/public"} {
			body := []byte(`{"ID":"` + id + `","Address":"` + gone.cfg.Address + `"}`)
			if _, err := gone.rpc.call(testContext(t), addressURL(n.cfg.Address, path), body, 1000); err == nil {
				t.Errorf("%s serves it %s", n.cfg.NodeID, path)
			}
		}
	}

	if members, err := c.leader().Members(testContext(t)); err != nil || len(members) != 2 {
		t.Fatalf("got %+v, %v, want length 2", members, err)
	}
	mustPropose(t, c.leader().Node, "without it")
}

// Config.Barred refuses a former member that the running processes never saw as a member.
func TestABarredNodeGetsNothing(t *testing.T) {
	c := newCluster(t, func(cfg *Config) { cfg.Barred = func(id string) bool { return id == "n2" } })
	first := c.first("n1")
	n := c.join("n2", nil)
	await.Success(t, "refused", func() error {
		_, err := n.rpc.call(testContext(t), addressURL(first.cfg.Address, pathLearner), []byte(`{"ID":"n2","Address":"x:1"}`), 1000)
		if err == nil || errors.Is(err, ErrNotMember) {
			return fmt.Errorf("it was listened to: %v", err)
		}
		return nil
	})

	if members, err := first.Members(t.Context()); err != nil || len(members) != 1 {
		t.Fatalf("got %+v, %v, want length 1", members, err)
	}
}

// A node that asks for its own removal gets the response before it is disconnected.
func TestSelfRemovalIsAnswered(t *testing.T) {
	n := newCluster(t, nil).first("n1")
	for _, want := range []error{nil, ErrNotMember} {
		h := n.members.control("remove", func(context.Context, string, change) error {
			return want
		})

		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			h.ServeHTTP(w, r)
			panic(http.ErrAbortHandler)
		}))

		s.EnableHTTP2 = true
		s.StartTLS()
		t.Cleanup(s.Close)

		if _, err := (&rpc{client: s.Client()}).call(t.Context(), s.URL, []byte("{}"), 0); !errors.Is(err, want) {
			t.Errorf("%v, not %v", err, want)
		}
	}
}
