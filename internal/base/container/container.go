// Package container tells a process about the container in which it runs.
package container

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"trivet/internal/base/lazyregexp"
)

// inside reports whether the process runs in a container, by the marks that images and engines leave.
func inside() bool {
	_, docker := os.Stat("/.dockerenv")
	return docker == nil || os.Getenv("container") != "" || os.Getenv("KUBERNETES_SERVICE_HOST") != ""
}

// Relays returns the addresses from which an engine's port forwarder connects: the IPv4 gateways,
// and the container's own. It omits those that it cannot read, and has none outside a container.
func Relays() (relays []netip.Addr) {
	if !inside() {
		return nil
	}

	interfaces, _ := net.InterfaceAddrs()
	for _, a := range interfaces {
		if own, err := netip.ParsePrefix(a.String()); err == nil {
			relays = append(relays, own.Addr().Unmap())
		}
	}

	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return relays
	}

	routes, _ := proc.NetRoute()
	for _, route := range routes {
		if route.Gateway != 0 {
			relays = append(relays, netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, route.Gateway))))
		}
	}
	return relays
}

// anonymousVolume matches the directory of a volume that Docker or Podman has named itself.
var anonymousVolume = lazyregexp.New(`/[0-9a-f]{64}/_data$`)

// OnVolume reports whether a path lies on a mount other than the root or an anonymous volume.
func OnVolume(path string) (bool, error) {
	m, err := mountOf(path)
	return m != nil && !anonymousVolume.MatchString(m.Root), err
}

// InMemory reports whether a path is known to lie on a file system that a restart erases.
func InMemory(path string) bool {
	m, _ := mountOf(path)
	return m != nil && (m.FSType == "tmpfs" || m.FSType == "ramfs")
}

// mountOf returns the mount on which a path lies, or nil for the root.
func mountOf(path string) (mount *procfs.MountInfo, _ error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}

	mounts, err := procfs.GetMounts()
	if err != nil {
		return nil, err
	}

	var nearest string
	for _, m := range mounts {
		point, err := strconv.Unquote(`"` + m.MountPoint + `"`) // a space is \040
		if err == nil && point != "/" && len(point) >= len(nearest) && strings.HasPrefix(path+"/", point+"/") {
			nearest = point
			mount = m
		}
	}
	return mount, nil
}
