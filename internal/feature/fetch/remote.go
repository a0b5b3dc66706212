package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"trivet/imap/migrate"
	"trivet/internal/auth/remoteauth"
	"trivet/internal/feature/fetch/state"
)

// remote is a session in which the mailbox of a source is open.
type remote struct {
	*migrate.IMAP
	box  migrate.Mailbox
	uids []uint32 // ascending
}

// open logs in at a source and lists its mailbox. The session ends with ctx.
func (s *Service) open(ctx context.Context, source *Source) (*remote, error) {
	server, err := migrate.ParseServer(source.Server)
	if err != nil {
		return nil, err
	}
	r := &remote{box: migrate.Mailbox{Name: source.Mailbox}, IMAP: &migrate.IMAP{
		Server: server, User: source.User, Pin: source.Pin, Most: maxMessages, Dial: s.cfg.Dial}}
	if source.OAuth != "" {
		r.Token = s.Tokens(source)
	}
	// A silent server must not occupy a worker for the whole time of a pass.
	session, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(4*loginTime, cancel).Stop()
	if err := r.Open(session, source.Password); err != nil {
		return nil, remoteFailure(err)
	}
	if r.uids, err = r.UIDs(session, &r.box); err != nil {
		_ = r.Close()
		return nil, &Failure{ProblemMailbox, fmt.Errorf("open %q: %w", source.Mailbox, err)}
	}
	return r, nil
}

func (r *remote) key(uid uint32) state.Key {
	validity, _ := strconv.ParseUint(r.box.Validity, 10, 32) // it is the UIDVALIDITY
	return state.Key{Validity: uint32(validity), UID: uid}
}

func (r *remote) has(uid uint32) bool {
	_, found := slices.BinarySearch(r.uids, uid)
	return found
}

// delete deletes messages and checks that they are gone: without the right, Dovecot still says OK.
func (r *remote) delete(ctx context.Context, uids []uint32) error {
	err := r.Delete(&r.box, uids)
	if err == nil {
		r.uids, err = r.UIDs(ctx, &r.box)
	}
	if err == nil && slices.ContainsFunc(uids, r.has) {
		err = errors.New("the server keeps the messages")
	}
	if err != nil {
		return &Failure{ProblemDelete, fmt.Errorf("delete from %q: %w", r.box.Name, err)}
	}
	return nil
}

// Tokens returns the function that gets access tokens for a source. It keeps a rotated refresh token
// in the source, and in the state if the source is stored.
func (s *Service) Tokens(source *Source) func(ctx context.Context, user string) (string, error) {
	return func(ctx context.Context, user string) (string, error) {
		var own remoteauth.Credentials
		if json.Unmarshal([]byte(source.OAuth), &own) != nil {
			return "", errors.New("the stored OAuth credentials are damaged; add the account again")
		}
		client, err := s.clientWith(ctx, source.Server, own)
		if err != nil {
			return "", err
		}
		token, err := client.Token(ctx, user)
		if err != nil || client.RefreshToken == own.RefreshToken {
			return token, err
		}
		old := source.OAuth
		own.RefreshToken = client.RefreshToken
		source.OAuth = own.JSON()
		if source.ID != 0 {
			err = s.state.Rotate(ctx, source.Ref, old, source.OAuth)
		}
		return token, err
	}
}

// clientWith returns the client for a source's credentials. After a sign-in these are only a refresh
// token, so that the operator can renew the client's secret in one place.
func (s *Service) clientWith(
	ctx context.Context, server string, own remoteauth.Credentials,
) (*remoteauth.Client, error) {
	if own.ClientID != "" {
		return &remoteauth.Client{Credentials: own, Transport: s.cfg.Transport}, nil
	}
	client, err := s.clientFor(ctx, server)
	if err == nil {
		client.RefreshToken = own.RefreshToken
	}
	return client, err
}
