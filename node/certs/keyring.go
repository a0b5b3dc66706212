package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/pemtext"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/storage"
)

// How the certificates are kept up to date.
const (
	// certificatesPoll is how often the files and the state are looked at for newer ones.
	certificatesPoll = 5 * time.Second
	// expiryWarning is how long before its end a certificate that nobody renews is warned of, but
	// not before a sixth of its life is left.
	expiryWarning = 14 * 24 * time.Hour
	// certificateTimeout bounds a look into the state.
	certificateTimeout = 5 * time.Second
)

// Keyring are what this node shows in TLS to mail clients, other mail servers and browsers: the
// certificate of the files or else an imported one, if it is for the name that is asked
// for, else the one that an authority gave the cluster for it, else its self-signed one.
// Connections between nodes have nothing to do with it, see identity.
//
// Handshakes read what is there; keep looks for newer ones.
type Keyring struct {
	store     certificateStore
	log       *slog.Logger
	cert, key string // files; empty: none
	host      string // the name of this node, for clients that do not say whom they want
	// challenge answers an authority that proves a name; nil, nil: it is none. May be nil.
	challenge func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	own      atomic.Pointer[tls.Certificate] // of the files
	imported atomic.Pointer[tls.Certificate] // of the state
	self     atomic.Pointer[tls.Certificate] // self-signed, of the state
	acme     atomic.Pointer[namedCertificates]

	mu          sync.Mutex // guards what follows, and refresh
	seen        [2]fileStamp
	selfPEM     string // what self was made of
	importedPEM string // and imported
	acmeSum     string // and acme
	problem     string // what was last logged, so that it is logged once
}

// certificateStore is what certificates need of [storage.Store].
type certificateStore interface {
	Setting(ctx context.Context, name string) ([]byte, error)
	CertificateFiles(ctx context.Context, name string) ([]storage.CertificateFile, error)
	CertificateFile(ctx context.Context, name string) ([]byte, error)
}

// fileStamp tells two versions of a file apart.
type fileStamp struct {
	modified time.Time
	size     int64
}

// newKeyring reads the files of the settings: a mistake there is said at the start.
func newKeyring(store certificateStore, s config.Settings, log *slog.Logger) (*Keyring, error) {
	c := &Keyring{store: store, log: log, cert: string(s.TLSCert), key: string(s.TLSKey)}
	if c.cert == "" {
		return c, nil
	}
	return c, c.readFiles()
}

// Server is the configuration of a listener. Protocols are those of ALPN; none for mail, whose
// clients do not ask for any.
func (k *Keyring) Server(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		CipherSuites:   cipherSuites[:],
		GetCertificate: k.choose,
		NextProtos:     protocols,
	}
}

// Exchange is the configuration for port 25. A server that knows only an older suite of TLS 1.2
// would send in clear instead, so Go's own list stays.
func (k *Keyring) Exchange() *tls.Config {
	config := k.Server()
	config.CipherSuites = nil
	config.SessionTicketsDisabled = true
	return config
}

// cipherSuites are those of TLS 1.2 that have forward secrecy and authenticated encryption (RFC
// 9325 section 4.2). Those of TLS 1.3 all have.
var cipherSuites = [...]uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// choose is asked in every handshake.
func (k *Keyring) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if k.challenge != nil {
		if answer, err := k.challenge(hello); answer != nil || err != nil {
			return answer, err
		}
	}
	return k.Named(hello.Context(), hello.ServerName)
}

// Named is the certificate for a server name, which may be empty. It is what tls-server-end-point
// is computed of (RFC 5929 section 4).
func (k *Keyring) Named(ctx context.Context, name string) (*tls.Certificate, error) {
	var acme namedCertificates
	if known := k.acme.Load(); known != nil {
		acme = *known
	}
	// A mail server often does not say whom it wants: it gets the certificate for the name of this
	// node.
	for _, wanted := range [...]string{strings.ToLower(strings.TrimSuffix(name, ".")), k.host} {
		if k.ownFor(wanted) {
			return k.own.Load(), nil
		}
		if k.importedFor(wanted) {
			return k.imported.Load(), nil
		}
		if pair := acme[wanted]; pair != nil {
			return pair, nil
		}
	}
	if self := k.self.Load(); self != nil {
		return self, nil
	}
	k.refresh(ctx)
	if self := k.self.Load(); self != nil {
		return self, nil
	}
	return nil, errors.New("this node has no certificate yet")
}

// ownFor reports whether the certificate of the files is shown for a name: those that it covers,
// and this node's, which stands for all that have no other.
func (k *Keyring) ownFor(name string) bool {
	own := k.own.Load()
	return own != nil && (name == k.host || own.Leaf.VerifyHostname(name) == nil)
}

// given reports whether the operator has provided the certificate for a name.
func (k *Keyring) given(name string) bool { return k.ownFor(name) || k.importedFor(name) }

// standing is the hash of the key that a name is shown with, and whether others accept its
// certificate: whether a path leads from it to a root of the system.
func (k *Keyring) standing(name string) (key string, trusted bool) {
	pair, err := k.Named(context.Background(), name)
	if err != nil {
		return "", false
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if chained, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(chained)
		}
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{DNSName: name, Intermediates: intermediates})
	return keyHash(pair.Leaf), err == nil
}

// Run looks for newer certificates until ctx ends.
func (k *Keyring) Run(ctx context.Context) {
	k.refresh(ctx)
	clock.Every(ctx, certificatesPoll, k.refresh)
}

// refresh takes over what has changed. What is wrong is logged, and what was there before goes on
// being shown.
func (k *Keyring) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, certificateTimeout)
	defer cancel()
	k.mu.Lock()
	defer k.mu.Unlock()
	err := errors.Join(k.refreshSelf(ctx), k.refreshImported(ctx), k.refreshACME(ctx))
	if k.cert != "" {
		err = errors.Join(err, k.refreshFiles())
	}
	k.report(err)
}

// report logs a problem when it is a new one. The caller holds mu.
func (k *Keyring) report(err error) {
	problem := ""
	if err != nil {
		problem = err.Error()
	}
	if problem != "" && problem != k.problem {
		k.log.Warn("the certificate stays as it is", "error", problem)
	}
	k.problem = problem
}

// refreshSelf reads the self-signed certificate of the cluster. The caller holds mu.
func (k *Keyring) refreshSelf(ctx context.Context) error {
	value, err := k.store.Setting(ctx, SettingSelfSigned)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil // of an earlier release, or this node has not caught up
	}
	if err != nil || string(value) == k.selfPEM {
		return err
	}
	pair, err := tls.X509KeyPair(value, value)
	if err != nil {
		return fmt.Errorf("the self-signed certificate of the cluster: %w", err)
	}
	k.selfPEM = string(value)
	k.self.Store(&pair)
	return nil
}

// refreshFiles reads the files again when they have changed. The caller holds mu.
func (k *Keyring) refreshFiles() error {
	if stamp(k.cert) == k.seen[0] && stamp(k.key) == k.seen[1] {
		return nil
	}
	if err := k.readFiles(); err != nil {
		return err
	}
	k.log.Info("the certificate was read again", "file", k.cert, "until",
		k.own.Load().Leaf.NotAfter)
	return nil
}

func loadKeyPair(chainFile, keyFile string) (tls.Certificate, error) {
	chain, chainErr := os.ReadFile(chainFile)
	key, keyErr := os.ReadFile(keyFile)
	if err := cmp.Or(chainErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return pemtext.KeyPair(chain, key)
}

func (k *Keyring) readFiles() error {
	// before reading: what changes meanwhile is read again
	seen := [2]fileStamp{stamp(k.cert), stamp(k.key)}
	pair, err := loadKeyPair(k.cert, k.key)
	if err != nil {
		return fmt.Errorf("read the certificate of tls-cert and tls-key: %w; it takes PEM files, "+
			"the certificate with its chain in one and its key in the other", err)
	}
	if err := checkUsable(pair.Leaf, time.Now()); err != nil {
		return fmt.Errorf("%s: %w", k.cert, err)
	}
	if time.Now().After(warnAt(pair.Leaf)) {
		k.log.Warn("the certificate ends soon: renew it", "file", k.cert, "until",
			pair.Leaf.NotAfter)
	}
	k.seen = seen
	k.own.Store(&pair)
	return nil
}

// warnAt is from when on a certificate should have been renewed.
func warnAt(leaf *x509.Certificate) time.Time {
	return leaf.NotAfter.Add(-min(expiryWarning, leaf.NotAfter.Sub(leaf.NotBefore)/6))
}

// LifeLeft is the share of its life that is left of the certificate for this host's name.
func (k *Keyring) LifeLeft(now time.Time) float64 {
	pair, err := k.Named(context.Background(), k.host)
	if err != nil {
		return 0
	}
	left, life := pair.Leaf.NotAfter.Sub(now), pair.Leaf.NotAfter.Sub(pair.Leaf.NotBefore)
	return max(0, float64(left)/float64(life))
}

// checkUsable says why nobody would accept a certificate.
func checkUsable(leaf *x509.Certificate, now time.Time) error {
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("the certificate ended on %s", leaf.NotAfter.Format(time.DateOnly))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("the certificate begins on %s only", leaf.NotBefore.Format(time.DateOnly))
	case len(leaf.DNSNames) == 0 && len(leaf.IPAddresses) == 0:
		return errors.New("the certificate has no name of a server (subjectAltName)")
	}
	return nil
}

// stamp is the zero value for a file that cannot be looked at: reading it says why.
func stamp(path string) fileStamp {
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{}
	}
	return fileStamp{info.ModTime(), info.Size()}
}

// IsSelfSigned reports whether pair is the self-signed certificate of the cluster.
func (k *Keyring) IsSelfSigned(pair *tls.Certificate) bool { return pair == k.self.Load() }
