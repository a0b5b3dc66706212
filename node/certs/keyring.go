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
	"sync"
	"sync/atomic"
	"time"

	"trivet/format/pemtext"
	"trivet/internal/mail/opportunistic"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/storage"
)

// Timing of certificate reloads and warnings.
const (
	// certificatesPoll is how often the files and the state are checked for new certificates.
	certificatesPoll = 5 * time.Second
	// expiryWarning is how long before expiry a warning is given. For short-lived certificates it
	// is capped at a sixth of the lifetime.
	expiryWarning = 14 * 24 * time.Hour
	// certificateTimeout limits a read of the replicated state.
	certificateTimeout = 5 * time.Second
)

// Keyring holds the certificates that this node presents to mail clients, mail servers and
// browsers. For a requested name it prefers the certificate from the files, then the imported one,
// then one from ACME, and falls back to the self-signed one. It passes over a certificate that has
// expired, and an imported one that is due, if another is valid. Connections between nodes do not use it.
//
// Handshakes use the certificates in memory, which [Keyring.Run] reloads.
type Keyring struct {
	store     certificateStore
	log       *slog.Logger
	cert, key string // paths; empty if not configured
	host      string // this node's name, for mail servers that send no SNI
	now       func() time.Time
	// service, if not nil, returns the name for other clients that send none, or "".
	service func() string
	// challenge, if not nil, answers a tls-alpn-01 challenge. It returns nil, nil for other
	// handshakes.
	challenge func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	own      atomic.Pointer[tls.Certificate] // from the files
	imported atomic.Pointer[tls.Certificate] // from the replicated state
	self     atomic.Pointer[tls.Certificate] // self-signed, from the replicated state
	acme     atomic.Pointer[namedCertificates]
	fallback rsaFallback

	published atomic.Pointer[publishedRecords] // see lookUpRecords
	asked     atomic.Pointer[string]           // see noteAsked

	mu          sync.Mutex // guards the fields below, and serialises refresh
	seen        [2]fileStamp
	selfPEM     string // source of self, to detect changes
	importedPEM string // source of imported
	acmeSum     string // listing of the files behind acme
	problem     string // last error logged, to avoid repeating it
}

// certificateStore is the subset of [storage.Store] that a Keyring uses.
type certificateStore interface {
	Setting(ctx context.Context, name string) ([]byte, error)
	CertificateFiles(ctx context.Context, name string) ([]storage.CertificateFile, error)
	CertificateFile(ctx context.Context, name string) ([]byte, error)
}

// fileStamp identifies a version of a file.
type fileStamp struct {
	modified time.Time
	size     int64
}

// newKeyring returns a Keyring. It loads the configured certificate files at once, so that mistakes
// are reported at startup.
func newKeyring(store certificateStore, s config.Settings, log *slog.Logger) (*Keyring, error) {
	c := &Keyring{store: store, log: log, cert: string(s.TLSCert), key: string(s.TLSKey), now: time.Now}
	if c.cert == "" {
		return c, nil
	}
	return c, c.readFiles()
}

// Server returns the TLS configuration of a listener with the given ALPN protocols. Mail listeners
// pass none.
func (k *Keyring) Server(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		CipherSuites:   cipherSuites[:],
		GetCertificate: k.choose,
		NextProtos:     protocols,
	}
}

// Exchange returns the TLS configuration for port 25. It allows older cipher suites, because
// a sender that supports only those would fall back to plain text.
func (k *Keyring) Exchange() *tls.Config {
	config := k.Server()
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return k.find(hello.Context(), hello.ServerName, k.onPort25) // MX records name the node
	}
	config.CipherSuites = opportunistic.CipherSuites()
	config.SessionTicketsDisabled = true
	return k.withRSAFallback(config)
}

// cipherSuites are the TLS 1.2 suites with forward secrecy and authenticated encryption (RFC 9325
// section 4.2). All TLS 1.3 suites have both.
var cipherSuites = [...]uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// choose implements tls.Config.GetCertificate.
func (k *Keyring) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if k.challenge != nil {
		if answer, err := k.challenge(hello); answer != nil || err != nil {
			return answer, err
		}
	}
	if hello.ServerName == "" && k.service != nil {
		return k.Named(hello.Context(), k.service())
	}

	k.noteAsked(hello.ServerName)
	return k.Named(hello.Context(), hello.ServerName)
}

// standing returns the hash of the key that port 25 presents for name, and whether the certificate for
// clients chains to a system root.
func (k *Keyring) standing(name string) (key string, trusted bool) {
	pair, err := k.Named(context.Background(), name)
	if err != nil {
		return "", false
	}
	exchange, err := k.find(context.Background(), name, k.onPort25)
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
	return keyHash(exchange.Leaf), err == nil
}

// Run reloads changed certificates until ctx ends.
func (k *Keyring) Run(ctx context.Context) {
	k.refresh(ctx)
	clock.Every(ctx, certificatesPoll, k.refresh)
}

// refresh reloads the certificates that have changed. On error it logs the problem and keeps the
// previous certificate.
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

// report logs err unless it repeats the last error. The caller must hold k.mu.
func (k *Keyring) report(err error) {
	problem := ""
	if err != nil {
		problem = err.Error()
	}
	if problem != "" && problem != k.problem {
		k.log.Warn("cannot reload a certificate; keeping the previous one", "error", problem)
	}
	k.problem = problem
}

// refreshSelf reloads the cluster's self-signed certificate. The caller must hold k.mu.
func (k *Keyring) refreshSelf(ctx context.Context) error {
	value, err := k.store.Setting(ctx, SettingSelfSigned)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil // the state is from an earlier release, or this node has not caught up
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

// refreshFiles reloads the certificate files if they have changed. The caller must hold k.mu.
func (k *Keyring) refreshFiles() error {
	if stamp(k.cert) == k.seen[0] && stamp(k.key) == k.seen[1] {
		return nil
	}
	if err := k.readFiles(); err != nil {
		return err
	}
	k.log.Info("the certificate was reloaded", "file", k.cert, "until",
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
	// Stamp before reading, so that a concurrent change causes another reload.
	seen := [2]fileStamp{stamp(k.cert), stamp(k.key)}
	pair, err := loadKeyPair(k.cert, k.key)
	if err != nil {
		return fmt.Errorf("read the certificate of tls-cert and tls-key: %w; use PEM files, "+
			"the certificate with its chain in one and its key in the other", err)
	}
	if err := checkUsable(pair.Leaf, time.Now()); err != nil {
		return fmt.Errorf("%s: %w", k.cert, err)
	}
	if time.Now().After(warnAt(pair.Leaf)) {
		k.log.Warn("the certificate expires soon: renew it", "file", k.cert, "until",
			pair.Leaf.NotAfter)
	}
	k.seen = seen
	k.own.Store(&pair)
	return nil
}

// warnAt returns the time after which a certificate's renewal is overdue.
func warnAt(leaf *x509.Certificate) time.Time {
	return leaf.NotAfter.Add(-min(expiryWarning, leaf.NotAfter.Sub(leaf.NotBefore)/6))
}

// LifeLeft returns the remaining fraction of the lifetime of the certificate for this node's name.
func (k *Keyring) LifeLeft(now time.Time) float64 {
	pair, err := k.Named(context.Background(), k.host)
	if err != nil {
		return 0
	}
	left, life := pair.Leaf.NotAfter.Sub(now), pair.Leaf.NotAfter.Sub(pair.Leaf.NotBefore)
	return max(0, float64(left)/float64(life))
}

// checkUsable returns an error if a certificate is expired, is not yet valid, or names no server.
func checkUsable(leaf *x509.Certificate, now time.Time) error {
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("the certificate expired on %s", leaf.NotAfter.Format(time.DateOnly))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("the certificate is not valid until %s", leaf.NotBefore.Format(time.DateOnly))
	case len(leaf.DNSNames) == 0 && len(leaf.IPAddresses) == 0:
		return errors.New("the certificate has no server name (subjectAltName)")
	}
	return nil
}

// stamp returns a file's stamp, or the zero value on error. Reading the file then reports the
// error.
func stamp(path string) fileStamp {
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{}
	}
	return fileStamp{info.ModTime(), info.Size()}
}

// IsSelfSigned reports whether pair is the self-signed certificate of the cluster.
func (k *Keyring) IsSelfSigned(pair *tls.Certificate) bool { return pair == k.self.Load() }
