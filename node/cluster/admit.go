package cluster

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"trivet/storage"
)

// The paths of the cluster port that take a token's secret in place of a client certificate.
const (
	pathJoin     = "/join"
	pathOffer    = "/join/offer"
	pathCallBack = "/join/call-back"
)

// joinRequest is sent by a machine that joins the cluster with a token.
type joinRequest struct {
	Secret  []byte `json:"secret"`
	Node    string `json:"node"`    // requested node name
	Request []byte `json:"request"` // PKCS #10 with its public key
	Level   int    `json:"level"`   // feature level of its release

	Encrypted bool   `json:"encrypted,omitempty"` // it has a master key
	Plain     bool   `json:"plain,omitempty"`     // it may lack one
	Address   string `json:"address,omitempty"`   // its cluster address, if it has chosen one
}

// joinAnswer carries the new node's credentials.
type joinAnswer struct {
	Certificate []byte `json:"certificate"` // DER
	Authority   []byte `json:"authority"`   // DER
	Replica     bool   `json:"replica"`

	// A node that repeats its request can no longer ask for the offer.
	offer
}

// nodeName matches the node names that are safe in certificates and file names.
var nodeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func joinDenied(cause string) error {
	return &storage.Error{
		Op:   "join",
		Kind: storage.KindDenied,
		Err:  errors.New(cause),
		Hint: "make a new token with 'trivet cluster invite'",
	}
}

// issuerOf returns the cluster's authority, or an error unless it has issued secret.
func (m *Membership) issuerOf(ctx context.Context, secret []byte) (authority, error) {
	a, err := m.authority(ctx)
	if err == nil && !a.issuedSecret(secret) {
		err = joinDenied("the token was not issued by this cluster")
	}
	return a, err
}

// checkInvited returns an error unless secret belongs to an invitation that can still be redeemed.
func (m *Membership) checkInvited(ctx context.Context, secret []byte) error {
	if _, err := m.issuerOf(ctx, secret); err != nil {
		return err
	}
	if err := m.ReadBarrier(ctx); err != nil { // another node may have just made the invitation
		return err
	}
	return m.Store.CheckInvitation(ctx, sha256.Sum256(secret), m.Now())
}

// admit issues a node certificate to the holder of an invitation. A forged secret is refused before
// anything is written.
func (m *Membership) admit(r *http.Request, in joinRequest) (joinAnswer, error) {
	ctx := r.Context()
	a, err := m.issuerOf(ctx, in.Secret)
	if err != nil {
		return joinAnswer{}, err
	}
	if in.Level < m.Store.Level() {
		return joinAnswer{}, &storage.Error{
			Op:   "join",
			Kind: storage.KindInvalid,
			Hint: "install the release that the other nodes run, " + m.Version,
			Err: fmt.Errorf("this release has feature level %d, the cluster has %d", in.Level,
				m.Store.Level()),
		}
	}
	if err := m.refusePlain(ctx, in); err != nil {
		return joinAnswer{}, err
	}

	request, err := x509.ParseCertificateRequest(in.Request)
	if err == nil {
		err = request.CheckSignature()
	}
	key, isECDSA := (*ecdsa.PublicKey)(nil), false
	if err == nil {
		key, isECDSA = request.PublicKey.(*ecdsa.PublicKey)
	}
	if !isECDSA || !nodeName.MatchString(in.Node) {
		return joinAnswer{}, &storage.Error{
			Op:   "join",
			Kind: storage.KindInvalid,
			Err:  err,
			Hint: "the node's name or key is invalid",
		}
	}
	replica, err := m.register(ctx, in, sha256.Sum256(request.RawSubjectPublicKeyInfo))
	if err != nil {
		return joinAnswer{}, err
	}
	certificate, err := a.issue(in.Node, key, m.Now())
	if err != nil {
		return joinAnswer{}, err
	}
	o, err := m.offerFor(r, in.Address)
	if err != nil {
		return joinAnswer{}, err
	}

	m.Log.Info("a node joined", "node", in.Node, "from", o.From)
	return joinAnswer{Certificate: certificate, Authority: a.certificate.Raw, Replica: replica, offer: o}, nil
}

// register redeems the invitation for a node name that has not been used. The same key may repeat
// the request, because the response may have been lost.
func (m *Membership) register(
	ctx context.Context, in joinRequest, key [sha256.Size]byte,
) (replica bool, err error) {
	record, err := m.nodeRecord(ctx, in.Node)
	switch {
	case err == nil && !bytes.Equal(record.Key, key[:]):
		return false, &storage.Error{
			Op:   "join",
			Kind: storage.KindExists,
			Err:  fmt.Errorf("the name %s was used already", in.Node),
			Hint: "choose another with --node",
		}
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return false, err
	}
	replica, err = m.Store.UseInvitation(ctx, sha256.Sum256(in.Secret),
		in.Node+" "+hex.EncodeToString(key[:]))
	if err != nil {
		return false, err
	}
	return replica, m.setNodeRecord(ctx, in.Node, nodeRecord{Key: key[:], Replica: replica})
}
