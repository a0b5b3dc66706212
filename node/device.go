package node

import (
	"context"
	"net"
	"net/netip"
	"time"

	"trivet/auth"
	"trivet/storage"
)

// deviceTimeout limits the lookup of a client's address in the device list.
const deviceTimeout = time.Second

// device returns the account as which a client at remote may send without login. It reports false
// if there is none or the state cannot be read.
func (n *Node) device(ctx context.Context, remote netip.Addr) (auth.Identity, bool) {
	ctx, cancel := context.WithTimeout(ctx, deviceTimeout)
	defer cancel()

	a, err := n.Store.DeviceAccount(ctx, remote)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		n.Log.Warn("cannot look up the client in the device list", "remote", remote, "error", err)
	}

	if err != nil {
		return auth.Identity{}, false
	}

	channel := auth.Channel{Remote: &net.TCPAddr{IP: remote.AsSlice()}, Service: auth.ServiceSubmission}
	who, err := n.connections.Identify(a, channel, auth.Credential{Kind: auth.KindDevice,
		Valid: func(ctx context.Context) (bool, error) {
			current, err := n.Store.DeviceAccount(ctx, remote)
			if err != nil && storage.KindOf(err) != storage.KindNotFound {
				return false, err
			}
			return current.ID == a.ID, nil
		}})
	return who, err == nil
}

// deviceListener diverts the port 25 connections of registered devices to the submission server,
// because many printers can use no other port.
type deviceListener struct {
	net.Listener
	node    *Node
	devices *connQueue
}

func (n *Node) splitDevices(l net.Listener) deviceListener {
	return deviceListener{l, n, newConnQueue(l.Addr())}
}

// Accept implements net.Listener.
func (l deviceListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
		if err != nil {
			return conn, nil
		}
		if _, known := l.node.device(context.Background(), remote.Addr()); !known {
			return conn, nil
		}

		l.devices.push(conn)
	}
}
