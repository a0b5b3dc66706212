package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"

	"trivet/node/config"
	"trivet/raft"
)

// Files in DATA/cluster that describe the node's membership.
const (
	PeersFile   = "peers"   // one HOST:PORT per line
	JoiningFile = "joining" // exists until the node is ready for the first time
	ReplicaFile = "replica" // exists on a node that never votes
	portFile    = "port"    // the port that a cluster listener on port 0 got
)

// Joining reports whether this node has yet to catch up for the first time.
func (d Dir) Joining() bool { return d.Cluster().Has(JoiningFile) }

// Replica reports whether this node was invited as one that never votes.
func (d Dir) Replica() bool { return d.Cluster().Has(ReplicaFile) }

// Has reports whether the directory has a file of that name.
func (d Dir) Has(name string) bool {
	_, err := os.Stat(d.Path(name))
	return err == nil
}

// EndJoining records that the node has caught up once.
func (d Dir) EndJoining() error {
	return errors.Join(os.Remove(d.Cluster().Path(JoiningFile)), SyncDir(string(d.Cluster())))
}

// Peers returns the addresses in the peers file: the last known addresses of the other nodes, or
// those that an operator has entered.
func (d Dir) Peers() ([]string, error) {
	path := d.Cluster().Path(PeersFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	addresses := strings.Fields(string(data))
	for _, address := range addresses {
		if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" {
			return nil, fmt.Errorf("%s: %q is not HOST:PORT; each line must have the cluster "+
				"address of another node", path, address)
		}
	}
	return addresses, err
}

// WritePeers saves the addresses of the other members. A node without peers has no peers file.
func (d Dir) WritePeers(members []raft.Member, self string) error {
	var lines bytes.Buffer
	for _, m := range members {
		if m.ID != self {
			fmt.Fprintln(&lines, m.Address)
		}
	}
	path := d.Cluster().Path(PeersFile)
	before, err := os.ReadFile(path)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case bytes.Equal(before, lines.Bytes()):
		return nil
	case lines.Len() == 0:
		return os.Remove(path)
	}
	return errors.Join(d.Cluster().Create(), WriteFile(path, lines.Bytes()))
}

// CheckListens returns an error if the node has peers but no cluster listener.
func (d Dir) CheckListens(listen config.ListenMap) error {
	peers, err := d.Peers()
	if _, ok := listen[config.ListenCluster]; ok || err != nil || len(peers) == 0 {
		return err
	}
	return fmt.Errorf("this node belongs to a cluster and needs a listener for it: "+
		"give --listen a cluster=ADDR, or add it to [listen] in %s", d.SettingsFile())
}

// OpenListeners opens the listeners of m. If the cluster listener has port 0, it prefers the
// previous port, which the other nodes know.
func (d Dir) OpenListeners(m config.ListenMap, fallback bool) (config.Listeners, error) {
	host, port, err := net.SplitHostPort(m[config.ListenCluster])
	if err != nil || port != "0" {
		return m.Open(fallback)
	}
	path := d.Cluster().Path(portFile)
	if last, err := os.ReadFile(path); err == nil {
		as := config.ListenMap{}
		for name, address := range m {
			as[name] = address
		}
		as[config.ListenCluster] = net.JoinHostPort(host, strings.TrimSpace(string(last)))
		if opened, err := as.Open(fallback); err == nil || !errors.Is(err, syscall.EADDRINUSE) {
			return opened, err
		}
	}
	opened, err := m.Open(fallback)
	if err != nil {
		return nil, err
	}
	// A TCP address always has a port.
	_, port, _ = net.SplitHostPort(opened[config.ListenCluster].Addr().String())
	if err := errors.Join(d.Cluster().Create(), WriteFile(path, []byte(port+"\n"))); err != nil {
		opened.Close()
		return nil, err
	}
	return opened, nil
}

// The files of DATA/cluster.
const (
	clusterName     = "cluster"
	AuthorityFile   = "ca.crt"
	CertificateFile = "node.crt"
	KeyFile         = "node.key"
)

// Cluster returns the directory of the node's credentials and peers.
func (d Dir) Cluster() Dir { return Dir(d.Path(clusterName)) }
