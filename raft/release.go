package raft

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
)

// AskRelease returns the ID, Version and Level of the member at an address. It opens no log, and uses only the
// ClientTLS of c. Every release answers, but only to a member.
func AskRelease(ctx context.Context, c Config, address string) (Member, error) {
	config, err := c.clientTLS("", protocolRPC)
	if err != nil {
		return Member{}, err
	}

	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	if err != nil {
		return Member{}, err
	}
	defer conn.Close()

	connected := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	once := rpc{client: &http.Client{Transport: &http.Transport{DialTLSContext: connected, ForceAttemptHTTP2: true}}}
	raw, err := once.call(ctx, addressURL(address, pathReport), nil, maxControlBody)
	if err != nil {
		return Member{}, err
	}

	var r report
	if err := json.Unmarshal(raw, &r); err != nil {
		return Member{}, err
	}

	id := certificateID(conn.(*tls.Conn).ConnectionState().PeerCertificates[0])
	return Member{ID: id, Address: address, Version: r.Version, Level: r.Level}, nil
}
