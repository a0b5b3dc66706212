// Package imageproxy fetches the remote images of messages for browsers, so that the sender learns
// nothing about the reader's address or browser.
//
// A message's frame has no origin, and browsers send no cookies from it. Each URL of the proxy is
// therefore signed for one image and one account, and expires. Nothing is cached on the server.
package imageproxy

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// Path is the prefix of the proxy's URLs. The rest of the path is the token.
const Path = "/mail/image/"

const (
	// A URL stays the same for one period, so that browsers can cache it, and expires after the next.
	period = time.Hour
	// Accounts are spread over lanes, so that one message with slow images delays few other readers.
	lanes     = 16
	laneWidth = 12 // concurrent fetches
)

// laneOf returns an account's lane. The low 16 bits of an ID are the same for nearly all accounts.
func laneOf(account int64) uint64 { return uint64(account>>16+account) % lanes }

// Proxy signs and serves the URLs of remote images.
type Proxy struct {
	client *http.Client
	key    func(context.Context) ([]byte, error)
	now    func() time.Time
	lanes  [lanes]chan struct{}
}

// New returns a proxy. The client must refuse private addresses, and all nodes must share the key.
func New(client *http.Client, key func(context.Context) ([]byte, error), now func() time.Time) *Proxy {
	p := &Proxy{client: client, key: key, now: now}
	for i := range p.lanes {
		p.lanes[i] = make(chan struct{}, laneWidth)
	}
	return p
}

// Signer returns a function that converts an image's URL to that of the proxy.
func (p *Proxy) Signer(ctx context.Context, account int64) (func(target string) string, error) {
	key, err := p.key(ctx)
	if err != nil {
		return nil, err
	}
	expires := p.now().Truncate(period).Add(2 * period).Unix()
	return func(target string) string {
		return signedPath(key, account, expires, target) + "?url=" + url.QueryEscape(target)
	}, nil
}

func signedPath(key []byte, account, expires int64, target string) string {
	claims := fmt.Sprintf("%d.%d.", account, expires)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(claims + target))
	return Path + claims + base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:16])
}

// verify returns the account for which a path was signed, if it is valid for target now.
func (p *Proxy) verify(key []byte, path, target string) (account int64, valid bool) {
	var expires int64
	_, err := fmt.Sscanf(path, Path+"%d.%d.", &account, &expires)
	return account, err == nil && p.now().Unix() < expires &&
		hmac.Equal([]byte(path), []byte(signedPath(key, account, expires, target)))
}

// ServeHTTP answers a request for a signed URL with the image.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), fetchTimeout)
	defer cancel()
	key, err := p.key(ctx)
	if err != nil {
		http.Error(w, "this node cannot check the URL; try again", http.StatusServiceUnavailable)
		return
	}
	target := r.URL.Query().Get("url")
	account, valid := p.verify(key, r.URL.Path, target)
	if !valid {
		http.Error(w, "the URL is invalid or has expired; open the message again", http.StatusForbidden)
		return
	}
	lane := p.lanes[laneOf(account)]
	select {
	case lane <- struct{}{}:
		defer func() { <-lane }()
	case <-ctx.Done():
		http.Error(w, "too many images are being fetched; try again", http.StatusServiceUnavailable)
		return
	}
	if err := p.relay(ctx, w, target); err != nil {
		http.Error(w, "cannot fetch the image: "+err.Error(), http.StatusBadGateway)
	}
}
