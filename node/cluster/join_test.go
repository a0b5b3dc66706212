package cluster

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/nodetest"
	"trivet/storage"
)

// Whoever is no node gets nothing, and is told why.
func TestClusterRefuses(t *testing.T) {
	n := bareNode(t, func(s *config.Settings) {
		s.Listen = config.ListenMap{
			config.ListenCluster: "127.0.0.1:0",
		}
	})
	if err := errors.Join(n.EnsureShared(t.Context()),
		n.renewCertificate(t.Context())); err != nil {
		t.Fatal(err)
	}
	made, err := n.invite(t.Context(), InvitationRequest{Valid: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	good, err := ParseToken(made.Token)
	if err != nil {
		t.Fatal(err)
	}
	address := n.address()
	join := func(t *testing.T, with Token) error {
		dir := datadir.Dir(filepath.Join(t.TempDir(), "data"))
		_, err := Join(t.Context(), dir, with, JoinSettings(), JoinOptions{})
		if _, set := dir.IsSetUp(); err != nil && set != nil {
			t.Error("a node was made")
		}
		return err
	}
	t.Run("another authority", func(t *testing.T) {
		wrong := good
		wrong.authority = sha256.Sum256([]byte("another"))
		if err := join(t, wrong); err == nil || !strings.Contains(err.Error(),
			"does not belong to the token's cluster") {
			t.Errorf("%v", err)
		}
	})
	t.Run("a made-up secret", func(t *testing.T) {
		wrong := good
		wrong.secret[0]++
		if err := join(t, wrong); storage.KindOf(err) != storage.KindDenied {
			t.Errorf("%v", err)
		}
	})
	t.Run("twice", func(t *testing.T) {
		if err := join(t, good); err != nil {
			t.Fatalf("once: %v", err)
		}
		if err := join(t, good); err == nil || !strings.Contains(err.Error(),
			"the token is unknown, used or expired") {
			t.Errorf("%v", err)
		}
	})
	t.Run("a used token gets no offer and no call", func(t *testing.T) {
		for _, path := range []string{pathOffer, pathCallBack} {
			err := askAny(t.Context(), good, path, callBackRequest{Secret: good.secret[:], Address: address}, new(any))
			if storage.KindOf(err) != storage.KindDenied {
				t.Errorf("%s: %v", path, err)
			}
		}
	})
	t.Run("nobody there", func(t *testing.T) {
		wrong := good
		gone := httptest.NewServer(nil)
		gone.Close()
		wrong.addresses = []string{gone.Listener.Addr().String()}
		if err := join(t, wrong); err == nil || !strings.Contains(err.Error(),
			"no node of the cluster admitted this node") {
			t.Errorf("%v", err)
		}
	})
	t.Run("no certificate", func(t *testing.T) {
		for _, path := range []string{"/raft/propose", "/raft/members", "/",
			"/join/../raft/propose"} {
			ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
			err := clusterAsk(ctx, joinTLS(good.authority), address, path, control.Nothing{},
				&control.Nothing{})
			cancel()
			if err == nil || !strings.Contains(err.Error(), "403") {
				t.Errorf("%s: %v", path, err)
			}
		}
	})
	t.Run("a certificate of another cluster", func(t *testing.T) {
		stranger := testIdentity(t, testAuthority(t), "one").current.Load()
		config := joinTLS(good.authority)
		config.Certificates = []tls.Certificate{stranger.forTLS()}
		err := clusterAsk(t.Context(), config, address, "/raft/members", control.Nothing{},
			&control.Nothing{})
		if answered := regexp.MustCompile(`: [2-5][0-9][0-9] `); err == nil ||
			answered.MatchString(err.Error()) {
			t.Errorf("it got through the handshake: %v", err)
		}
	})
}
