package cluster

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"trivet/internal/base/httplog"
	"trivet/internal/feature/founding"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
)

const (
	roundInterval = 500 * time.Millisecond
	// reminderInterval is how often a newcomer repeats in its log what it waits for.
	reminderInterval = time.Minute
)

// newcomer connects a [founding.Newcomer] to a data directory and the network.
type newcomer struct {
	founding.Newcomer
	dir      datadir.Dir
	settings config.Settings
	log      *slog.Logger

	plan       founding.Plan
	firstState func(datadir.Dir, config.Settings) error
}

// Enter sets up an empty directory as a node of the plan's cluster, and waits as long as that takes.
// It calls firstState if this machine founds the cluster. The caller holds the lock of the directory.
func Enter(
	ctx context.Context, dir datadir.Dir, s config.Settings, log *slog.Logger,
	plan founding.Plan, firstState func(datadir.Dir, config.Settings) error,
) error {
	n := &newcomer{dir: dir, settings: s, log: log, plan: plan, firstState: firstState}
	n.Newcomer = founding.Newcomer{Description: plan.Description, Send: sendFounding, Save: n.save}
	if err := n.load(); err != nil {
		return err
	}

	if plan.Description == nil {
		return n.repeat(ctx, n.joinInvited)
	}

	server, err := n.listen()
	if err != nil {
		return err
	}
	defer server.Close()

	return n.repeat(ctx, n.round)
}

// load reads the newcomer's record, or begins a new incarnation.
func (n *newcomer) load() error {
	text, err := os.ReadFile(n.dir.NewcomerFile())
	if errors.Is(err, fs.ErrNotExist) {
		n.Record.Incarnation = rand.Text()
		return n.save(n.Record)
	}
	if err != nil {
		return err
	}

	if json.Unmarshal(text, &n.Record) != nil || n.Record.Incarnation == "" {
		return fmt.Errorf("%s is damaged; empty the data directory", n.dir.NewcomerFile())
	}
	return nil
}

func (n *newcomer) save(record founding.Record) error {
	text, _ := json.Marshal(record) // strings always encode
	return datadir.WriteFile(n.dir.NewcomerFile(), text)
}

// listen answers the other machines on the cluster port, with a certificate that nobody trusts.
func (n *newcomer) listen() (*http.Server, error) {
	own, err := newAuthority(time.Now())
	if err != nil {
		return nil, err
	}

	open, err := config.ListenMap{config.ListenCluster: n.settings.Listen[config.ListenCluster]}.Open(false)
	if err != nil {
		return nil, err
	}

	certificate := tls.Certificate{Certificate: [][]byte{own.certificate.Raw}, PrivateKey: own.key}
	server := &http.Server{
		Handler:      foundingHandler(n.Answer),
		TLSConfig:    &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}},
		ReadTimeout:  control.PeerTimeout,
		WriteTimeout: control.PeerTimeout,
		ErrorLog:     httplog.New(slog.New(slog.DiscardHandler)), // members still call the node that was here
	}
	go server.ServeTLS(open[config.ListenCluster], "", "")
	return server, nil
}

// An obstacle is an error that other machines can end.
type obstacle struct{ error }

// repeat calls attempt until it meets no obstacle.
func (n *newcomer) repeat(ctx context.Context, attempt func(context.Context) error) error {
	var logged string
	var loggedAt time.Time

	for {
		err := attempt(ctx)
		if _, waits := errors.AsType[obstacle](err); !waits {
			return err
		}

		if ctx.Err() == nil && (err.Error() != logged || time.Since(loggedAt) > reminderInterval) {
			logged = err.Error()
			loggedAt = time.Now()
			n.log.Warn("waiting to enter the cluster", "reason", strings.ReplaceAll(logged, "\n", "; "))
		}

		if !clock.Sleep(ctx, roundInterval) {
			return ctx.Err()
		}
	}
}

func (n *newcomer) round(ctx context.Context) error {
	decision, err := n.Round(ctx)
	switch {
	case errors.Is(err, founding.ErrRemoved) && n.plan.InvitationFile != "":
		return n.joinInvited(ctx)
	case err != nil:
		return obstacle{err}
	case decision.Found:
		return n.found()
	}
	return n.join(ctx, decision.Invitation)
}

func (n *newcomer) found() error {
	_, s := n.settings.CutSharedPolicies() // firstState stores them for the cluster
	s.Node = n.nodeID(nil)

	return n.dir.Install(s, func(partial datadir.Dir) error {
		if err := n.firstState(partial, s); err != nil {
			return err
		}
		if err := partial.Cluster().Create(); err != nil {
			return err
		}
		return datadir.WriteFile(partial.Cluster().Path(founderFile), nil)
	})
}

func (n *newcomer) joinInvited(ctx context.Context) error {
	token, err := founding.ReadSecret(n.plan.InvitationFile)
	if err != nil {
		return fmt.Errorf("invitation-file: %w", err)
	}
	return n.join(ctx, token)
}

func (n *newcomer) join(ctx context.Context, invitation string) error {
	t, err := ParseToken(invitation)
	if err != nil {
		return err
	}

	err = n.redeem(ctx, t)
	if isPassing(err) {
		return obstacle{err}
	}
	return err
}

// redeem joins with a node ID and a key that are the same after a kill, as a used invitation requires.
func (n *newcomer) redeem(ctx context.Context, t Token) error {
	s := n.settings
	s.Node = cmp.Or(s.Node, n.nodeID(t.secret[:]))

	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), n.derive(t.secret[:], "node key"))
	if err != nil {
		return err
	}

	_, err = enrolment{token: t, key: key, given: n.plan.Given, plain: n.plan.Plain}.complete(ctx, n.dir, s)
	return err
}

// nodeID returns an ID like mx1-3fa2b1c0. It differs for each incarnation and invitation.
func (n *newcomer) nodeID(secret []byte) config.Text {
	label, _, _ := strings.Cut(string(n.settings.Hostname), ".")
	if !nodeName.MatchString(label) || net.ParseIP(string(n.settings.Hostname)) != nil {
		label = "n"
	}
	return config.Text(fmt.Sprintf("%.40s-%.4x", label, n.derive(secret, "node ID")))
}

func (n *newcomer) derive(secret []byte, purpose string) []byte {
	derived, _ := hkdf.Key(sha256.New, []byte(n.Record.Incarnation), secret, purpose, sha256.Size) // the size is valid
	return derived
}
