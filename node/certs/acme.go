package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"

	"trivet/node/config"
	"trivet/storage"
)

// SettingACME names the replicated setting that holds the [ACMESettings].
const SettingACME = "acme"

// ACME challenge types (RFC 8555 section 8, RFC 8737).
const (
	ChallengeAuto = "auto" // http-01 or tls-alpn-01
	challengeHTTP = "http-01"
	challengeALPN = "tls-alpn-01"
	challengeDNS  = "dns-01" // through a DNS provider, or by hand
)

// Challenges are the values of [ACMESettings.Challenge].
var Challenges = [...]string{ChallengeAuto, challengeHTTP, challengeALPN, challengeDNS}

const (
	LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
	// acmeOrderTimeout limits one order, without the wait for a DNS record.
	acmeOrderTimeout = 5 * time.Minute
	// maxChallengeReads limits the concurrent waits for challenge responses that have not been
	// replicated to this node yet.
	maxChallengeReads = 8
)

// ACMESettings configures the cluster's ACME certificate authority (CA). It is replicated.
type ACMESettings struct {
	Agreed    bool     `json:"agreed"` // the operator accepted the CA's terms; until then the CA is not contacted
	Directory string   `json:"directory"`
	Email     string   `json:"email"`
	Challenge string   `json:"challenge"`
	Names     []string `json:"names"` // in addition to the names of hosts and domains
	// Profile is the certificate profile. If empty, the CA's default is used.
	Profile string `json:"profile,omitempty"`
	// Roots holds the PEM certificates trusted for the directory URL. If empty, the system's roots
	// are used.
	Roots string `json:"roots,omitempty"`
}

// acmeSettings returns the ACME settings with defaults filled in.
func (m *Manager) acmeSettings(ctx context.Context) (ACMESettings, error) {
	s := ACMESettings{Directory: LetsEncrypt, Challenge: ChallengeAuto, Names: []string{}}
	value, err := m.Store.Setting(ctx, SettingACME)
	if err == nil {
		err = json.Unmarshal(value, &s)
	}
	if storage.KindOf(err) == storage.KindNotFound {
		err = nil
	}
	if err != nil || s.Email != "" {
		return s, err
	}
	domains, err := m.Store.Domains(ctx)
	if len(domains) > 0 {
		s.Email = "postmaster@" + domains[0].Name // every domain has a postmaster
	}
	return s, err
}

// ACME is the client of an ACME certificate authority. Challenge responses are replicated, so any
// node can serve them.
type ACME struct {
	manager *Manager
	storage *acmeStorage
	reads   chan struct{} // semaphore for catchUp

	mu      sync.Mutex
	made    []byte // the settings that client was built from, as JSON
	client  *acmeClient
	pending map[string]ChallengeRecord // dns-01 records to be published, by name
	asked   map[string]time.Time       // earliest time of the next renewal query, by name
}

// acmeClient is certmagic, configured for one CA.
type acmeClient struct {
	settings ACMESettings
	cache    *certmagic.Cache
	config   *certmagic.Config
	issuer   *certmagic.ACMEIssuer
}

func newACME(n *Manager) *ACME {
	a := &ACME{manager: n, reads: make(chan struct{}, maxChallengeReads),
		pending: map[string]ChallengeRecord{}, asked: map[string]time.Time{}}
	a.storage = &acmeStorage{files: n.Store, holder: n.ID(), log: n.Log, catchUp: a.catchUp}
	return a
}

// catchUp waits until this node has applied all writes committed before the call.
func (a *ACME) catchUp(ctx context.Context) error {
	select {
	case a.reads <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-a.reads }()
	ctx, cancel := context.WithTimeout(ctx, certificateTimeout)
	defer cancel()
	return a.manager.ReadBarrier(ctx)
}

// current returns the client for the current settings, rebuilding it if they have changed.
func (a *ACME) current(ctx context.Context) (*acmeClient, error) {
	s, err := a.manager.acmeSettings(ctx)
	if err != nil {
		return nil, err
	}
	made, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.client != nil && bytes.Equal(made, a.made) {
		return a.client, nil
	}
	client, err := a.newClient(s)
	if err != nil {
		return nil, err
	}
	if a.client != nil {
		a.client.cache.Stop()
	}
	a.client, a.made = client, made
	return client, nil
}

func (a *ACME) newClient(s ACMESettings) (*acmeClient, error) {
	c := &acmeClient{settings: s}
	// certmagic renews and serves certificates through its cache. Here the leader and the Keyring
	// do that, so the cache stays empty.
	c.cache = certmagic.NewCache(certmagic.CacheOptions{Logger: zap.NewNop(),
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) {
			return c.config, nil
		}})
	c.config = certmagic.New(c.cache, certmagic.Config{
		Storage:          a.storage,
		Logger:           zap.NewNop(),
		ReusePrivateKeys: true,
		OCSP:             certmagic.OCSPConfig{DisableStapling: true},
	})
	template := certmagic.ACMEIssuer{
		CA:                s.Directory,
		Email:             s.Email,
		Agreed:            s.Agreed,
		Profile:           s.Profile,
		Logger:            zap.NewNop(),
		CertObtainTimeout: acmeOrderTimeout,
	}
	if s.Roots != "" {
		template.TrustedRoots = x509.NewCertPool()
		if !template.TrustedRoots.AppendCertsFromPEM([]byte(s.Roots)) {
			return nil, fmt.Errorf("the roots of the ACME directory are not PEM certificates")
		}
	}
	// Giving certmagic the addresses of the open listeners keeps it from opening its own.
	http, https := a.manager.Listeners[config.ListenHTTP], a.manager.Listeners[config.ListenHTTPS]
	template.DisableHTTPChallenge = http == nil || s.Challenge == challengeALPN
	template.DisableTLSALPNChallenge = https == nil || s.Challenge == challengeHTTP
	if http != nil {
		template.ListenHost, template.AltHTTPPort = listenedAt(http)
	}
	if https != nil {
		template.ListenHost, template.AltTLSALPNPort = listenedAt(https)
	}
	c.issuer = certmagic.NewACMEIssuer(c.config, template)
	c.issuer.TestCA = "" // no staging CA; and orders to a TestCA never name the replaced certificate
	c.config.Issuers = []certmagic.Issuer{c.issuer}
	return c, nil
}

func listenedAt(l net.Listener) (host string, port int) {
	at, err := netip.ParseAddrPort(l.Addr().String())
	if err != nil {
		return "", 0
	}
	if !at.Addr().IsUnspecified() {
		host = at.Addr().String()
	}
	return host, int(at.Port())
}

// storedLeaf returns the certificate that the current CA issued for name, or nil if it is missing
// or damaged.
func (a *ACME) storedLeaf(ctx context.Context, c *acmeClient, name string) (*x509.Certificate, error) {
	pair, err := a.manager.Keyring.pair(ctx,
		strings.TrimSuffix(certmagic.StorageKeys.SiteCert(c.issuer.IssuerKey(), name), ".crt"))
	if err != nil && storage.KindOf(err) == storage.KindNotFound || pair == nil {
		return nil, nil
	}
	var fault *storage.Error
	if errors.As(err, &fault) {
		return nil, err
	}
	return pair.Leaf, nil
}

// AnswerHTTP serves an http-01 challenge (RFC 8555 section 8.3), and reports whether it handled the
// request.
func (a *ACME) AnswerHTTP(w http.ResponseWriter, r *http.Request) bool {
	if !certmagic.LooksLikeHTTPChallenge(r) {
		return false
	}
	client, err := a.current(r.Context())
	return err == nil && client.settings.Agreed && client.issuer.HandleHTTPChallenge(w, r)
}

// ProtocolALPN is the ALPN protocol of the tls-alpn-01 challenge (RFC 8737).
const ProtocolALPN = "acme-tls/1"

// answerALPN returns the tls-alpn-01 challenge certificate, or nil if the handshake is not a
// challenge.
func (a *ACME) answerALPN(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if !slices.Equal(hello.SupportedProtos, []string{ProtocolALPN}) {
		return nil, nil
	}
	client, err := a.current(hello.Context())
	if err != nil {
		return nil, err
	}
	return client.config.GetCertificate(hello)
}
