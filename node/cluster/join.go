package cluster

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/crypt"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/pki"
	"trivet/storage"
	"trivet/storage/engine"
)

// clusterAsk sends one request to the node at address, on a new TLS connection.
func clusterAsk(ctx context.Context, config *tls.Config, address, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, control.PeerTimeout)
	defer cancel()
	transport := &http.Transport{
		DialContext:       dialNode,
		TLSClientConfig:   config,
		ForceAttemptHTTP2: true,
		DisableKeepAlives: true,
	}
	defer transport.CloseIdleConnections()
	err := control.AskPeer(ctx, &http.Client{Transport: transport}, "https://"+address+path, in, out)
	if unreachable, is := errors.AsType[*unreachableError](err); is {
		return &storage.Error{Op: "this machine", Kind: storage.KindUnavailable, Err: unreachable}
	}
	return err
}

// joinTLS returns a TLS configuration that trusts only the authority with the given hash, which the
// server sends in its chain.
func joinTLS(authority [sha256.Size]byte) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		ServerName:         clusterServerName,
		InsecureSkipVerify: true, // VerifyConnection checks the chain instead
		VerifyConnection: func(state tls.ConnectionState) error {
			for _, c := range state.PeerCertificates {
				if sha256.Sum256(c.Raw) == authority {
					roots := x509.NewCertPool()
					roots.AddCert(c)
					_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots,
						DNSName: clusterServerName})
					return err
				}
			}
			return errOtherCluster
		},
	}
}

var errOtherCluster = errors.New("the server does not belong to the token's cluster: " +
	"the hash of its certificate authority differs")

// askToJoin exchanges a token for credentials at the first node that answers.
func (e enrolment) askToJoin(ctx context.Context, s config.Settings) (*credentials, joinAnswer, error) {
	t, key := e.token, e.key
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: string(s.Node)}}
	request, err := x509.CreateCertificateRequest(rand.Reader, template, key)
	if err != nil {
		return nil, joinAnswer{}, fmt.Errorf("make a certificate request: %w", err)
	}
	var answer joinAnswer
	in := joinRequest{Secret: t.secret[:], Node: string(s.Node), Request: request, Level: storage.Level,
		Address: string(s.ClusterAddress), Encrypted: crypt.On(), Plain: e.plain}
	if err := askAny(ctx, t, pathJoin, in, &answer); err != nil {
		return nil, answer, err
	}
	c, err := newCredentials(answer.Authority, answer.Certificate, key)
	if err == nil && sha256.Sum256(answer.Authority) != t.authority {
		err = errOtherCluster
	}
	return c, answer, err
}

// askAny sends a request to the token's nodes in turn, until one grants or refuses it.
func askAny(ctx context.Context, t Token, path string, in, out any) error {
	var failures []error
	for _, address := range t.addresses {
		err := clusterAsk(ctx, joinTLS(t.authority), address, path, in, out)
		switch kind := storage.KindOf(err); {
		case err == nil:
			return nil
		case kind == storage.KindDenied && time.Now().After(t.expires):
			return fmt.Errorf("the token expired at %s: %w", t.expires.Format(time.RFC3339), err)
		case !isPassing(err):
			return err
		}
		failures = append(failures, err)
	}
	return fmt.Errorf("no node of the cluster admitted this node: %w", errors.Join(failures...))
}

// isPassing reports whether a request has failed, and may succeed later or at another node.
func isPassing(err error) bool {
	kind := storage.KindOf(err)
	return err != nil && (kind == storage.KindUnavailable || kind == storage.KindNoQuorum || kind == storage.KindUnknown)
}

// JoinSettings returns the default settings plus a cluster listener.
func JoinSettings() config.Settings {
	s := config.Default()
	s.Listen[config.ListenCluster] = ":" + defaultPorts[config.ListenCluster]
	return s
}

// JoinResult is the JSON output of `trivet cluster join`.
type JoinResult struct {
	Data     string           `json:"data"`
	Node     string           `json:"node"`
	Replica  bool             `json:"replica"`
	Listen   config.ListenMap `json:"listen"`
	Warnings []string         `json:"warnings,omitempty"`
	Occupant string           `json:"occupant,omitempty"` // a member at the same address; the node waits until that is removed
}

// JoinOptions says what [Join] does before it redeems the token.
type JoinOptions struct {
	// Given reports whether the operator has chosen a setting. The listeners, and the settings that
	// should be equal on all nodes, otherwise come from the cluster. If Given is nil, none do.
	Given func(key string) bool
	// Strict fails, instead of warning, unless this machine and the nodes can connect to each other.
	Strict bool
	// Plain lets a node without a master key join an encrypted cluster.
	Plain bool
}

// Join sets up an empty data directory as a new member of the token's cluster. It makes all
// checks before it redeems the token.
func Join(
	ctx context.Context, dir datadir.Dir, t Token, s config.Settings, options JoinOptions,
) (JoinResult, error) {
	unlock, err := dir.LockEmpty()
	if err != nil {
		return JoinResult{}, err
	}
	defer unlock()
	if s.Node == "" {
		s.Node = config.NewNodeID()
	}
	if !nodeName.MatchString(string(s.Node)) {
		return JoinResult{}, config.Usagef("--node: invalid node name %q: letters, digits, dots, "+
			"dashes and underscores, at most 63", s.Node)
	}
	warnings, occupant, err := options.prepare(ctx, t, &s)
	if err != nil {
		return JoinResult{}, err
	}
	machine, _ := os.Hostname() // an error leaves it empty, which warns
	if host := cmp.Or(string(s.Hostname), machine); !strings.Contains(host, ".") {
		warnings = append(warnings, fmt.Sprintf("the host name %q cannot be used in DNS records; "+
			"set hostname in %s", host, dir.SettingsFile()))
	}

	key, err := pki.NewKey()
	if err != nil {
		return JoinResult{}, err
	}

	result, err := enrolment{token: t, key: key, given: options.Given, plain: options.Plain}.complete(ctx, dir, s)
	result.Warnings, result.Occupant = warnings, occupant
	return result, err
}

// An enrolment makes an empty directory a member, for 'cluster join' and for 'start'.
type enrolment struct {
	token Token
	key   *ecdsa.PrivateKey
	given func(key string) bool // as in [JoinOptions]
	plain bool                  // likewise
}

// complete redeems the token, and writes the node's files with what the cluster offers.
func (e enrolment) complete(ctx context.Context, dir datadir.Dir, s config.Settings) (JoinResult, error) {
	credentials, answer, err := e.askToJoin(ctx, s)
	if err != nil {
		return JoinResult{}, err
	}
	if err := answer.refusePlain(e.plain); err != nil {
		return JoinResult{}, err
	}

	if e.given != nil {
		if err := answer.apply(&s, e.given); err != nil {
			return JoinResult{}, err
		}
	}
	defaultAddress(&s, answer.From)

	err = dir.Install(s, func(partial datadir.Dir) error {
		return prepareJoined(partial, e.token, credentials, answer.Replica)
	})
	return JoinResult{Data: string(dir), Node: string(s.Node), Replica: answer.Replica, Listen: s.Listen}, err
}

// errOldCluster is for a cluster that refuses [pathOffer] in plain text, or whose offer names no members.
var errOldCluster = fmt.Errorf("the cluster runs a release before %s, and the token is still unused; "+
	"join with the cluster's release, or upgrade the cluster first", engine.MinRelease)

// prepare completes s from the cluster's offer, and checks the network. occupant is as in [JoinResult].
func (options JoinOptions) prepare(
	ctx context.Context, t Token, s *config.Settings,
) (warnings []string, occupant string, err error) {
	var o offer
	err = askAny(ctx, t, pathOffer, offerRequest{t.secret[:]}, &o)
	if _, isText := errors.AsType[*json.SyntaxError](err); isText || err == nil && len(o.Taken) == 0 {
		return nil, "", errOldCluster
	}
	if err == nil {
		err = o.refusePlain(options.Plain)
	}
	if err == nil && options.Given != nil {
		err = o.apply(s, options.Given)
	}
	if err != nil {
		return nil, "", err
	}
	defaultAddress(s, o.From)

	problems := checkReachable(ctx, t, *s, o.Members)
	if occupant = o.occupant(*s); occupant != "" {
		problems = append(problems, fmt.Sprintf("node %s is still a member at this machine's address; "+
			"if this machine replaces it, run 'trivet cluster remove %[1]s' on another node", occupant))
	}

	warnings, err = options.tolerate(problems...)
	return slices.Concat(warnings, o.differences(s.Listen)), occupant, err
}

// tolerate returns problems of reachability as warnings, or as an error if the options are strict.
// A port may open only after the join, as in a container.
func (options JoinOptions) tolerate(problems ...string) ([]string, error) {
	if options.Strict && len(problems) > 0 {
		return nil, fmt.Errorf("%s\nthe token is still unused; fix this, or join without --strict",
			strings.Join(problems, "\n"))
	}
	return problems, nil
}

// defaultAddress advertises the address from which the cluster saw a request, unless s implies one.
func defaultAddress(s *config.Settings, from string) {
	if s.ClusterAddress == "" && listensEverywhere(s.Listen[config.ListenCluster]) {
		s.ClusterAddress = config.Text(from)
	}
}

func prepareJoined(dir datadir.Dir, t Token, c *credentials, replica bool) error {
	if err := c.save(dir); err != nil {
		return err
	}
	files := map[string]string{
		datadir.JoiningFile: "",
		datadir.PeersFile:   strings.Join(t.addresses, "\n") + "\n",
	}
	if replica {
		files[datadir.ReplicaFile] = ""
	}
	for name, content := range files {
		if err := datadir.WriteFile(dir.Cluster().Path(name), []byte(content)); err != nil {
			return err
		}
	}
	return nil
}

// listensEverywhere reports whether a listen address has an empty or unspecified host.
func listensEverywhere(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return err == nil
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}
