package node

import (
	"context"
	"net"
	"net/netip"
	"time"

	"trivet/auth"
	"trivet/storage"
)

// deviceTimeout bounds the look at the list for a connection.
const deviceTimeout = time.Second

// device is as whom somebody sends without login. If the state cannot be read, nobody does.
func (n *Node) device(ctx context.Context, remote netip.Addr) (auth.Identity, bool) {
	ctx, cancel := context.WithTimeout(ctx, deviceTimeout)
	defer cancel()
	a, err := n.Store.DeviceAccount(ctx, remote)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		n.Log.Warn("whether a device may send is not known", "remote", remote, "error", err)
	}
	if err != nil {
		return auth.Identity{}, false
	}
	channel := auth.Channel{Remote: &net.TCPAddr{IP: remote.AsSlice()}, Service: auth.ServiceSubmission}
	who, err := n.connections.Identify(a, channel, auth.Credential{Kind: auth.KindDevice,
		Valid: func(ctx context.Context) (bool, error) {
			now, err := n.Store.DeviceAccount(ctx, remote)
			if err != nil && storage.KindOf(err) != storage.KindNotFound {
				return false, err
			}
			return now.ID == a.ID, nil
		}})
	return who, err == nil
}

// deviceListener takes the connections of devices out of those to port 25, for the server that
// takes mail from users: many printers know no other port.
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
